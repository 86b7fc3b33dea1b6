import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Entry } from "../../api/syntax/project-files/archive.ts";
import { type Checkout, isSender, normalizedGitMode } from "./checkout.ts";
import { isBuildOutput, isToolLeftover } from "./generated-files.ts";

/**
 * The files of a checkout, merged with the archive that the cluster stores. Private files (`isLocal`) are git-ignored,
 * so they may exist only in the checkout that uploaded them, their `sender`.
 */
export interface MergedEntries {
  /** Parents come first. */
  readonly entries: readonly Entry[];
  /** The entries that the checkout lacks, retained from the stored archive. */
  readonly retained: readonly Entry[];
  /** The stored entries that are left out because their sender has deleted them. */
  readonly deleted: readonly Entry[];
  /** The stored entries that are left out because the user has dropped them. */
  readonly dropped: readonly Entry[];
  /** Whether nothing relevant has changed, so that the stored archive can be reused. */
  readonly isUnchanged: boolean;
}

/**
 * Merges the `local` and `stored` entries below `root`. The local entries must already have content hashes. Stored
 * entries that record no sender are attributed to `defaultSender`.
 */
export function mergeEntries(
  checkout: Checkout,
  root: string,
  local: readonly Entry[],
  stored: readonly Entry[] = [],
  defaultSender = "",
): MergedEntries {
  const storedByPath = new Map(
    stored.map((entry) => [entry.path, { sender: defaultSender, ...entry }]),
  );
  const notDropped = new Map(
    [...storedByPath].filter(([path]) => !checkout.isDropped(join(root, path))),
  );
  const localEntries = local.map((entry) =>
    mergeMetadata(checkout, root, entry, notDropped.get(entry.path)),
  );
  const retained = missingPrivateEntries(checkout, root, localEntries, [...notDropped.values()]);
  const entries = [...localEntries, ...retained];
  const withoutLeftovers = (candidates: readonly Entry[]) =>
    candidates.filter(({ path, isLocal }) => !isLocal || !path.split("/").some(isToolLeftover));
  const paths = new Set(entries.map(({ path }) => path));
  const leftOut = [...storedByPath.values()].filter(({ path }) => !paths.has(path));
  const dropped = leftOut.filter(({ path }) => !notDropped.has(path));
  const deleted = leftOut.filter((entry) => isDeletedBySender(checkout, root, entry));
  // Git does not track empty folders, so a folder that is missing from a clone is not a deletion.
  const isStillPresent = ({ path, type }: Entry) =>
    paths.has(path) || (checkout.hasGit && type === "folder" && notDropped.has(path));
  const isUnchanged =
    [...deleted, ...dropped].every(({ type }) => type === "folder") &&
    withoutLeftovers(stored).every(isStillPresent) &&
    withoutLeftovers(entries).every((entry) => isSameEntry(entry, storedByPath.get(entry.path)));
  return { entries, retained, deleted, dropped, isUnchanged };
}

/** Whether this checkout sent the stored entry, and has deleted it since. */
export function isDeletedBySender(checkout: Checkout, root: string, entry: Entry): boolean {
  return isSender(checkout, entry.sender ?? "") && checkout.hasDeleted(join(root, entry.path));
}

/** Returns the private `stored` entries that the checkout merely lacks, together with their parent folders. */
export function missingPrivateEntries(
  checkout: Checkout,
  root: string,
  localEntries: readonly Pick<Entry, "path" | "type" | "isLocal">[],
  stored: readonly Entry[],
): Entry[] {
  const localByPath = new Map(localEntries.map((entry) => [entry.path, entry]));
  const nonEmptyFolders = new Set(localEntries.flatMap(({ path }) => parentsOf(path)));
  // Retain nothing inside a non-empty local build output folder: bundlers give their files new names, so stale files
  // would pile up.
  const canRetainIn = (parent: string) => {
    const { type = "folder", isLocal } = localByPath.get(parent) ?? {};
    return (
      type === "folder" &&
      !(isLocal && nonEmptyFolders.has(parent) && isBuildOutput(basename(join(root, parent))))
    );
  };
  const absent = stored.filter(
    ({ path }) => !localByPath.has(path) && parentsOf(path).every(canRetainIn),
  );
  const gitQueryPath = ({ path, type }: Entry) => join(root, path) + (type === "folder" ? "/" : "");
  // A file that was stored as tracked counts as private too, if git would ignore it now.
  const ignored = checkout.wouldIgnore(absent.filter(({ isLocal }) => !isLocal).map(gitQueryPath));
  const missing = absent
    .filter((entry) => entry.isLocal || ignored.has(gitQueryPath(entry)))
    .filter((entry) => !isDeletedBySender(checkout, root, entry));
  const needed = new Set(missing.flatMap(({ path }) => [path, ...parentsOf(path)]));
  return absent
    .filter(({ path }) => needed.has(path))
    .map((entry) => (ignored.has(gitQueryPath(entry)) ? { ...entry, isLocal: true } : entry));
}

/** Returns "a/b", "a" and "" for "a/b/c". */
export function parentsOf(path: string): string[] {
  if (path === "") return [];
  const parent = path.includes("/") ? dirname(path) : "";
  return [parent, ...parentsOf(parent)];
}

// Merges the metadata of a local file with that of its stored entry. Git tracks no owner, and only the executable bit
// (0o100) of a mode. So a custom owner or mode is preserved until the checkout that set it reverts it.
function mergeMetadata(
  checkout: Checkout,
  root: string,
  found: Entry,
  previous: Entry | undefined,
): Entry {
  const { path, type, size, content } = found;
  const isPrivate = checkout.hasGit ? checkout.isIgnored(join(root, path)) : previous?.isLocal;
  const gitMode = type === "link" ? found.mode : normalizedGitMode(found.mode, checkout.umasks);
  const hasCustomMode = gitMode === undefined;
  const isFromOtherCheckout = previous?.type === type && !isSender(checkout, previous.sender ?? "");

  const keepsStoredMode =
    isFromOtherCheckout &&
    (isPrivate || !hasCustomMode) &&
    isExecutable(found) === isExecutable(previous);
  // Modes that git has created are normalized, so that checkouts with different umasks agree.
  const isCreatedByGit = checkout.hasGit && !(isPrivate && type === "file");
  const shouldNormalize = isCreatedByGit && !hasCustomMode && found.mode !== previous?.mode;
  const localMode = shouldNormalize ? gitMode : found.mode;
  const mode = keepsStoredMode ? previous.mode : localMode;
  const owner = found.owner ?? (isFromOtherCheckout ? previous.owner : undefined);
  const entry: Entry = { path, type, size, content, mode, ...(owner && { owner }) };

  // An entry that any clone reproduces needs no sender.
  const hasDefaultMode = type === "link" || normalizedGitMode(mode, [0o022]) === mode;
  if (!isPrivate && !owner && hasDefaultMode) return entry;
  // The sender of a tracked file contributed only its mode and owner, so new content does not change the sender.
  const keepsSender =
    isFromOtherCheckout &&
    isSameEntry(isPrivate ? entry : { ...entry, content: previous.content }, previous);
  const sender = keepsSender && previous.sender ? previous.sender : checkout.name;
  return { ...entry, ...(isPrivate && { isLocal: true }), sender };
}

function isExecutable({ mode }: Entry): boolean {
  return (mode & 0o100) !== 0;
}

function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  return (
    a.type === b?.type &&
    a.content === b.content &&
    a.mode === b.mode &&
    isDeepStrictEqual(a.owner, b.owner)
  );
}
