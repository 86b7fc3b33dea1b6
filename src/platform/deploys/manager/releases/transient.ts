import { must } from "../../../../base/assert.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import { isReleaseInProgress, storedReleasesOf } from "../../../../model/releases.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { applyMove, type MoveContext, markReleaseFailed } from "./apply-move.ts";
import { recordManualChange } from "./manual-changes.ts";

/**
 * Ends the transient release that is in progress, because any later deploy takes over. One that enters the history
 * also deletes those that have ended, so that its numbers have no gaps.
 */
export function supersedeTransient(
  tx: Transaction,
  { stack, isTransient, origin }: CreateReleaseRequest,
  context: MoveContext,
): void {
  for (const release of storedReleasesOf(tx, stack).filter((stored) => stored.isTransient)) {
    if (isReleaseInProgress(release)) {
      const failure = { message: `a later deploy by ${origin?.user} has taken over`, taskId: "" };
      const failed = release.failure ? release : markReleaseFailed(release, failure, context.nowMs);
      applyMove(tx, failed, { kind: "end" }, context);
    }
    if (!isTransient) tx.remove("release", release.id);
  }
}

/** Records the new contents of a transient release's secrets and configs as manual changes. */
export function recordChangedFiles(
  tx: Transaction,
  { files, origin }: Release,
  nowMs: number,
): void {
  const edit = { user: origin?.user ?? "", fields: ["content"] };
  for (const { table, id } of files.filter(({ outcome }) => outcome === "changed")) {
    const { spec } = must(tx.get(table as FileTable, id), "the new version");
    recordManualChange(tx, table as FileTable, spec, edit, nowMs);
  }
}
