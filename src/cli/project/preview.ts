import { existsSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import { readLifetimeMs } from "../../api/syntax/lifetime.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { checkoutName } from "../../client/connection/client-name.ts";
import { isSender, senderAt } from "../../project/checkout/checkout.ts";
import { gitIgnored, gitTopOf } from "../../project/checkout/git-ignored.ts";
import { isLitter, isOutput } from "../../project/checkout/made-files.ts";
import { parentsOf } from "../../project/checkout/merge-entries.ts";
import { isBelow, isWithin, shownPath } from "../../project/schema/project-paths.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import { expiriesIfKnown } from "../stacks/older-versions/expiries.ts";
import type { Project } from "./open-project.ts";

/** Further files are left out without a warning. */
const namedMax = 20;

export interface PreviewFlags {
  readonly envFrom?: string;
  readonly expires?: string;
  readonly envFile?: readonly string[] | undefined;
  readonly withFile?: readonly string[];
}

/** How a deploy keeps a preview apart from the other stacks of its checkout. */
export interface Preview {
  /** As in the inputs of a release. Undefined for an ordinary stack. */
  readonly kind: string | undefined;
  /** Whether the deploy takes the file or folder at an absolute path for missing. It warns of each. */
  readonly isWithheld: (path: string) => boolean;
}

/** Pure: the first deploy decides. Managers without "env-files" do not record that, so the flags count each time. */
function previewKindOf(
  { envFrom, expires }: PreviewFlags,
  values: StackValuesJson | undefined,
): string | undefined {
  if (values?.Release && values.Imports) return values.Inputs?.Preview;
  const ends = expires !== undefined && readLifetimeMs(expires) !== 0;
  if (ends && envFrom) return "isolated";
  return ends || (envFrom && values?.Imports) ? "plain" : undefined;
}

export async function openPreview(
  session: Session,
  { stack, folder }: Project,
  flags: PreviewFlags,
  values: StackValuesJson | undefined,
): Promise<Preview> {
  const kind = previewKindOf(flags, values);
  const given = (flags.withFile ?? []).map((path) => {
    if (path !== "" && existsSync(resolve(folder, path))) return resolve(folder, path);
    throw invalid("--with-file", path, "a file or folder, relative to the compose file");
  });
  const open = { kind, isWithheld: () => false };
  // A job of CI begins with a clean clone, so it has made its other files for this deploy.
  if (kind === undefined || process.env["CI"]) return open;
  const top = gitTopOf(folder) ?? folder;
  if (kind !== "isolated" && !(await servesOthers(session, stack, top))) return open;
  const named = [
    ...(flags.envFile ?? []),
    ...(process.env["COMPOSE_ENV_FILES"]?.split(",").filter(Boolean) ?? []),
  ];
  given.push(...named.map((path) => resolve(path.trim())));
  const isIgnored = gitIgnored(folder);
  if (isIgnored === undefined)
    session.warn(
      `without git, only the names of files tell what is private: the preview ${stack} gets all but .env and .env.*`,
    );
  const isPrivate = (path: string) => {
    if (isIgnored === undefined) return /^\.env(\.|$)/.test(basename(path));
    if (!isWithin(path, top)) return true;
    return isIgnored(path) && !isMade(relative(top, path), (part) => isIgnored(resolve(top, part)));
  };
  const withheld = new Set<string>();
  return {
    kind,
    isWithheld(path) {
      if (
        !isPrivate(path) ||
        given.some((one) => isWithin(path, one) || isBelow(one, path)) ||
        !existsSync(path)
      )
        return false;
      const shown = shownPath(folder, path);
      if (!withheld.has(path) && withheld.add(path).size <= namedMax)
        session.warn(
          `the preview ${stack} does not get this checkout's ${shown}, which is not in git and may belong to another stack; --with-file ${shown} sends it`,
        );
      return true;
    },
  };
}

// Whether a relative path is in what a compiler, package manager or editor has written.
function isMade(path: string, isIgnored: (path: string) => boolean): boolean {
  return [path, ...parentsOf(path)].some(
    (one) => isIgnored(one) && (isOutput(basename(one)) || isLitter(basename(one))),
  );
}

// Whether this checkout has deployed another stack that does not expire.
async function servesOthers(session: Session, stack: string, top: string): Promise<boolean> {
  const [releases, expiries] = await Promise.all([
    session.client.releases.listAll(),
    expiriesIfKnown(session),
  ]);
  const passing = [stack, ...expiries.map(({ Stack }) => Stack)];
  const checkout = { name: checkoutName(top), top };
  return releases.some(
    ({ Stack, Place }) =>
      !passing.includes(Stack) &&
      [senderAt(Place), ...Object.values(Place?.Checkout?.Senders ?? {})].some((one) =>
        isSender(checkout, one),
      ),
  );
}
