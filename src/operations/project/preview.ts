import { existsSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import { readLifetimeMs } from "../../api/syntax/lifetime.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { isBuildOutput, isToolLeftover } from "../../project/checkout/generated-files.ts";
import { findGitRoot, loadGitIgnored } from "../../project/checkout/git-ignored.ts";
import { parentsOf } from "../../project/checkout/merge-entries.ts";
import { isBelow, isWithin, projectRelativePath } from "../../project/schema/project-paths.ts";
import { invalid } from "../../project/values/values.ts";
import { type OperationSession, warning } from "../session.ts";
import type { Project } from "./project.ts";

/** The maximum number of warnings about withheld files. */
const warningsMax = 20;

export interface PreviewOptions {
  readonly envFrom?: string;
  readonly expires?: string;
  readonly withFile?: readonly string[];
}

/**
 * Isolates a preview (a stack deployed with `--expires` or `--env-from`) from the checkout's private files, which
 * may belong to another stack.
 */
export interface Preview {
  /** The mark that releases record. Undefined for an ordinary stack. */
  readonly kind: string | undefined;
  /** Whether the deploy must treat this absolute path as missing. Warns once per path. */
  readonly isWithheld: (path: string) => boolean;
}

/** The kind is fixed by the stack's first deploy. */
function previewKindOf(
  { envFrom, expires }: PreviewOptions,
  values: StackValuesJson | undefined,
): string | undefined {
  if (values?.Release) return values.Inputs?.Preview;
  const hasExpiry = expires !== undefined && readLifetimeMs(expires) !== 0;
  return hasExpiry || envFrom ? "isolated" : undefined;
}

export function openPreview(
  session: OperationSession,
  { stack, folder, chosenBy, draft }: Project,
  options: PreviewOptions,
  values: StackValuesJson | undefined,
): Preview {
  const kind = previewKindOf(options, values);
  if (draft) return { kind, isWithheld: () => false };
  const allowedPaths = (options.withFile ?? []).map((path) => {
    if (path !== "" && existsSync(resolve(folder, path))) return resolve(folder, path);
    throw invalid("--with-file", path, "a file or folder, relative to the compose file");
  });
  if (kind === undefined) return { kind, isWithheld: () => false };
  const repoRoot = findGitRoot(folder) ?? folder;
  const envFiles = [
    ...(chosenBy.envFile ?? []),
    ...(process.env["COMPOSE_ENV_FILES"]?.split(",").filter(Boolean) ?? []),
  ];
  allowedPaths.push(...envFiles.map((path) => resolve(path.trim())));
  const isIgnored = loadGitIgnored(folder);
  if (isIgnored === undefined)
    session.emit(
      warning(
        `without git, only the names of files tell what is private: the preview ${stack} gets all but .env and .env.*`,
      ),
    );
  const isPrivate = (path: string) => {
    if (isIgnored === undefined) return /^\.env(\.|$)/.test(basename(path));
    if (!isWithin(path, repoRoot)) return true;
    return (
      isIgnored(path) &&
      !isGenerated(relative(repoRoot, path), (part) => isIgnored(resolve(repoRoot, part)))
    );
  };
  // The parent folders of an allowed path are allowed too.
  const isAllowed = (path: string) =>
    allowedPaths.some((allowed) => isWithin(path, allowed) || isBelow(allowed, path));
  const withheld = new Set<string>();
  return {
    kind,
    isWithheld(path) {
      if (!isPrivate(path) || isAllowed(path) || !existsSync(path)) return false;
      const shown = projectRelativePath(folder, path);
      const isNew = !withheld.has(path);
      withheld.add(path);
      if (isNew && withheld.size <= warningsMax)
        session.emit(
          warning(
            `the preview ${stack} does not get this checkout's ${shown}, which is not in git and may belong to another stack; --with-file ${shown} sends it`,
          ),
        );
      return true;
    },
  };
}

// Whether a relative path is inside the output of a compiler, package manager or editor.
function isGenerated(path: string, isIgnored: (path: string) => boolean): boolean {
  return [path, ...parentsOf(path)].some(
    (ancestor) =>
      isIgnored(ancestor) &&
      (isBuildOutput(basename(ancestor)) || isToolLeftover(basename(ancestor))),
  );
}
