import { basename, dirname, join, relative } from "node:path";
import type { Entry } from "../../api/syntax/project-files/archive.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { type Checkout, isOwnSource, isSoleCheckout } from "../checkout/checkout.ts";
import { isBuildOutput, isToolLeftover } from "../checkout/generated-files.ts";
import { isBelow, isWithin, projectRelativePath } from "../schema/project-paths.ts";
import { abbreviateNames, type Finding, valuesName } from "./finding.ts";

interface Deploy {
  readonly checkout: Checkout;
  /** Newest first. */
  readonly releases: readonly ReleaseJson[];
}

/**
 * Compares the `sent` entries below `root` with the `stored` ones. A source is the topmost ignored file or folder, so a
 * checkout may add to a folder that it supplies.
 */
export function privateEntryFindings(
  { checkout, releases }: Deploy,
  root: string,
  sent: readonly Entry[],
  stored: readonly Entry[],
): Finding[] {
  const files = stored.filter(({ type }) => type !== "folder");
  const byPath = new Map(files.map((entry) => [entry.path, entry]));
  const isOwn = ({ sender = "" }: Entry) => isOwnSource(checkout, sender);
  const changed = sent.filter(({ path, type, content, isLocal }) => {
    const previous = byPath.get(path);
    if (type === "folder" || previous?.content === content) return false;
    if (path.split("/").some(isToolLeftover)) return false;
    return (isLocal || previous?.isLocal) && !checkout.isDropped(join(root, path));
  });
  const bySource = Map.groupBy(changed, ({ path }) => topmostIgnored(checkout, join(root, path)));
  return [...bySource].flatMap(([source, entries]): Finding | [] => {
    if (isBuildOutput(basename(source))) return [];
    const replaced = entries
      .flatMap(({ path }) => byPath.get(path) ?? [])
      .filter((entry) => entry.isLocal && !isOwn(entry));
    const mayAdd =
      isSoleCheckout(checkout, releases) ||
      files.some((file) => file.isLocal && isOwn(file) && isWithin(join(root, file.path), source));
    // Nothing tells a stale copy of another checkout's file from an edited one, so replacing it always needs an answer.
    const isKnown = entries.every(({ isLocal }) => !isLocal) || (replaced.length === 0 && mayAdd);
    const paths = (replaced.length > 0 ? replaced : entries).map(({ path }) => join(root, path));
    const finding = newSourceFinding(checkout, source, paths, replaced[0]?.sender);
    if (!isKnown) return finding;
    return replaced.length > 0 ? { kind: "private-file", text: finding.text } : [];
  });
}

/**
 * Does the same for the files that a build reads. A context holds all kinds of ignored files, so only an env file counts
 * as values. Replacing any other file is a notice.
 */
export function buildEntryFindings(
  deploy: Deploy,
  sent: readonly Entry[],
  stored: readonly Entry[],
): Finding[] {
  const isEnvFile = ({ path }: Entry) => /^\.env\.|\.env$/.test(basename(path));
  const compare = (entries: readonly Entry[]) =>
    privateEntryFindings(deploy, deploy.checkout.repoRoot, entries, stored);
  const storedPaths = new Set(stored.map(({ path }) => path));
  const others = sent.filter((entry) => !isEnvFile(entry) && storedPaths.has(entry.path));
  return [
    ...compare(sent.filter(isEnvFile)),
    ...compare(others).map(({ text }): Finding => ({ kind: "private-file", text })),
  ];
}

function topmostIgnored(checkout: Checkout, path: string): string {
  const parent = dirname(path);
  const isIgnored = isBelow(parent, checkout.repoRoot) && checkout.isIgnored(parent);
  return isIgnored ? topmostIgnored(checkout, parent) : path;
}

// `sender` is the checkout whose files are replaced, if there is one.
function newSourceFinding(
  { folder }: Checkout,
  source: string,
  paths: readonly string[],
  sender: string | undefined,
): Finding {
  const shown = abbreviateNames(paths.map((path) => projectRelativePath(folder, path)));
  const text = sender
    ? `replaces the private ${shown}, sent from ${sender}; move yours away to keep what runs`
    : `sends this checkout's private ${shown}, which the stack has not had`;
  return { kind: "values", name: valuesName(relative(folder, source)), text };
}
