import { statSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import type { ProjectPlaceJson, ReleaseJson } from "../../api/wire/release.ts";
import { checkoutName } from "../../client/connection/client-name.ts";
import { type Checkout, isCiCheckout } from "../../project/checkout/checkout.ts";
import { gitWouldIgnore, loadGitIgnored } from "../../project/checkout/git-ignored.ts";
import { isWithin } from "../../project/schema/project-paths.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";
import type { Preview } from "../project/preview.ts";
import type { Project } from "../project/project.ts";
import { SentFiles } from "./sent-files.ts";

/**
 * The state of one deploy from a checkout (a local copy of the project). Deploy steps append `findings`: ways in which
 * this deploy would undo someone else's changes.
 */
export interface CheckoutDeploy {
  readonly checkout: Checkout;
  /** The project's folder and repository, as recorded in the release. */
  readonly place: ProjectPlaceJson;
  /** Newest first. */
  readonly releases: readonly ReleaseJson[];
  readonly isPreview: boolean;
  /** Whether this path is withheld from a preview stack. */
  readonly isWithheld: (path: string) => boolean;
  readonly findings: Finding[];
  /** Maps the current spelling of a mounted path to its original label, where the two differ. */
  readonly pathLabels: Record<string, string>;
  /** `--drop-file` paths that have not yet matched any file stored in the cluster. */
  readonly unusedDrops: Set<string>;
  /** Undefined without git, and in CI, where a job that lacks a file says nothing about the job that had it. */
  readonly sentFiles: SentFiles | undefined;
}

/** `drops` are the `--drop-file` paths. They are relative to the project folder, like the paths in messages. */
export function beginCheckoutDeploy(
  { stack, folder }: Pick<Project, "stack" | "folder">,
  place: ProjectPlaceJson,
  releases: readonly ReleaseJson[],
  preview: Preview,
  drops: readonly string[] = [],
): CheckoutDeploy {
  const isIgnored = loadGitIgnored(folder);
  const hasGit = isIgnored !== undefined;
  // Without git, as in some CI images, assume the repository layout of the last release deployed from a clone.
  const layout = hasGit
    ? place
    : releases.find(({ Place }) => Place?.RepositoryMarks.length)?.Place;
  const pathUpToRoot = relative(`/${layout?.FolderInRepository ?? ""}`, "/");
  const repoRoot = resolve(folder, pathUpToRoot);
  // The mode of .git reveals the umask at clone time, which may differ from the current one.
  const cloneStats = statSync(hasGit ? join(repoRoot, ".git") : folder, {
    throwIfNoEntry: false,
  });
  const cloneUmasks = cloneStats?.isDirectory() ? [~cloneStats.mode & 0o077] : [];
  const unusedDrops = new Set(drops);
  const name = checkoutName(repoRoot);
  const sentFiles = hasGit && !isCiCheckout(name) ? new SentFiles(folder, stack) : undefined;
  const checkout: Checkout = {
    name,
    folder,
    repoRoot,
    hasGit,
    // The umasks under which the files may have been created, starting with the two common defaults.
    umasks: [0o022, 0o002, process.umask(), ...cloneUmasks],
    isIgnored: isIgnored ?? (() => false),
    wouldIgnore: (paths) => (hasGit ? gitWouldIgnore(repoRoot, paths) : new Set()),
    isDropped(path) {
      const matching = drops.filter((drop) => isWithin(path, resolve(folder, drop)));
      for (const drop of matching) unusedDrops.delete(drop);
      return matching.length > 0;
    },
    hasDeleted: (path) => sentFiles?.hasDeleted(path) ?? false,
  };
  const isWithheld = (path: string) => isWithin(path, repoRoot) && preview.isWithheld(path);
  return {
    checkout,
    place,
    releases,
    isPreview: preview.kind !== undefined,
    isWithheld,
    findings: [],
    pathLabels: {},
    unusedDrops,
    sentFiles,
  };
}
