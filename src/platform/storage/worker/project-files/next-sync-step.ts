import type { Entry } from "../../../../api/syntax/project-files/archive.ts";
import type { ExistingEntry } from "./entry-files.ts";

/** An entry as the project had it at the last deploy. With `isLocal`, it stays unless an archive lists it as removed. */
export type SyncedEntry = Pick<Entry, "type" | "mode" | "content" | "isLocal"> & {
  /** Who put an `isLocal` entry's content into the volume. Unset if the ledger does not record it. */
  readonly writer?: "deploy" | "task" | undefined;
};

/** In a "conflict", both the project and a task have changed the path. */
export type SyncStep = "none" | "write" | "chmod" | "remove" | "conflict";

export function hasChanged(desired: SyncedEntry, lastSynced: SyncedEntry | undefined): boolean {
  return !isSame(desired, lastSynced) || desired.mode !== lastSynced?.mode;
}

/** Three-way comparison for a path that the project has changed, added or removed. */
export function nextSyncStep(
  desired: SyncedEntry | undefined,
  lastSynced: SyncedEntry | undefined,
  existing: ExistingEntry | undefined,
): SyncStep {
  const isUnmodified = existing !== undefined && isSame(existing, lastSynced);
  if (desired === undefined) return isUnmodified && !lastSynced?.isLocal ? "remove" : "none";
  if (existing === undefined) return "write";
  const hasNoNewContent = isSame(desired, existing) || isSame(desired, lastSynced);
  if (existing.type === desired.type && hasNoNewContent)
    return existing.type === "link" ? "none" : "chmod";
  return isUnmodified && !existing.hasEntries ? "write" : "conflict";
}

/**
 * The step for an `isLocal` entry that was removed on purpose. A file whose writer is unknown may be a task's data, so a
 * copy of it is set aside.
 */
export function nextRemovalStep(
  lastSynced: SyncedEntry,
  existing: ExistingEntry | undefined,
): "none" | "remove" | "set aside" {
  if (!existing || !isSame(existing, lastSynced) || lastSynced.writer === "task") return "none";
  return lastSynced.writer === "deploy" || existing.type !== "file" ? "remove" : "set aside";
}

/** Who has written a path's content once `step` has been applied. */
export function writerAfter(
  step: SyncStep,
  desired: SyncedEntry,
  lastSynced: SyncedEntry | undefined,
): SyncedEntry["writer"] {
  if (step === "write" || step === "conflict") return "deploy";
  if (lastSynced?.content !== desired.content) return "task";
  return lastSynced.isLocal ? lastSynced.writer : "deploy";
}

function isSame(
  a: SyncedEntry | ExistingEntry,
  b: SyncedEntry | ExistingEntry | undefined,
): boolean {
  return a.type === b?.type && a.content === b.content;
}
