import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { must } from "../../../../base/assert.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { fewNames } from "../../../../base/lists.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import { specName } from "../../../../model/object-name.ts";
import { isReleaseInProgress, storedReleasesOf } from "../../../../model/releases.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { applyMove, type MoveContext, markReleaseFailed } from "./apply-move.ts";
import { isPending } from "./evaluate-step.ts";
import { recordManualChange } from "./manual-changes.ts";

/**
 * Ends the transient release that is in progress, because a later deploy takes over. One that enters the history
 * also deletes those that have ended, so that its numbers have no gaps. Throws FAILED_PRECONDITION if the later one has
 * only other services, which would leave the rest of the earlier one undeployed.
 */
export function supersedeTransient(
  tx: Transaction,
  { stack, isTransient, origin, services, prune, isRollback }: CreateReleaseRequest,
  context: MoveContext,
): void {
  for (const release of storedReleasesOf(tx, stack).filter((stored) => stored.isTransient)) {
    if (isReleaseInProgress(release)) {
      const isRelated = release.steps.some((step) =>
        services.some(({ spec }) => specName(spec) === step.name),
      );
      if (!isRollback && prune !== "all" && !isRelated && !release.failure)
        throw stackBusy(release);
      const pending = release.steps.filter(isPending).map(({ name }) => name);
      const rest = pending.length > 0 ? ` before ${fewNames(pending)} could be deployed` : "";
      const failure = {
        message: `a later deploy by ${origin?.user} has taken over${rest}`,
        taskId: "",
      };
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

function stackBusy({ stack, origin }: Release): ClusterError {
  const message = `${origin?.user} is deploying other services of stack ${stack}; try again when that has ended`;
  return new ClusterError("FAILED_PRECONDITION", message, because("stack-busy"));
}
