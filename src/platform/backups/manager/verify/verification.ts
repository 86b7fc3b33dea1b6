import { failedPrecondition } from "../../../../base/errors.ts";
import type { Verification } from "../../../../gen/skep/Verification.ts";
import type { VerifyRun } from "../../../../gen/skep/VerifyRun.ts";
import type { VerifyVolumeRequest } from "../../../../gen/skep/VerifyVolumeRequest.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { backupBlocker } from "../backup-blocker.ts";
import { trackedVolume } from "../backup-requests.ts";
import { noBackups } from "../plan-backup.ts";

const noVerification: Verification = { run: null, last: null, verifiedAt: null, fault: "" };
const noFindings = { isFaulty: false, sameFiles: 0, changedPaths: 0, examples: [] };

/**
 * Starts verifying a backup, or joins a run for the same one. Returns its id. Throws NOT_FOUND or FAILED_PRECONDITION.
 */
export function requestVerify(
  tx: Transaction,
  { ref, snapshotId }: VerifyVolumeRequest,
  id: string,
): string {
  const volume = trackedVolume(tx, ref);
  const running = volume.backups?.verification?.run;
  if (running?.snapshotId === snapshotId) return running.id;
  const run = { id, snapshotId, nodeId: volume.home?.nodeId ?? "" };
  const blocker = running
    ? `backup ${running.snapshotId.slice(0, 8)} is being verified: try again when that has ended`
    : verifyBlocker(tx, volume, run);
  if (blocker !== "") {
    throw failedPrecondition(`volume ${ref} cannot be verified: ${blocker}`);
  }
  tx.update("volume", withVerification(volume, { run }));
  return id;
}

/** The volume with the result of its verification recorded; undefined while that is still running. */
export function withVerifyResult(
  view: StoreView,
  volume: Volume,
  nowMs: number,
): Volume | undefined {
  const run = volume.backups?.verification?.run;
  if (!run) return undefined;
  const report = inventoryOf(view.get("node", run.nodeId))?.verified?.reports.find(
    ({ id }) => id === run.id,
  );
  if (report?.failure === "") {
    return withVerification(volume, {
      run: null,
      last: report,
      verifiedAt: toTimestamp(nowMs),
      fault: "",
    });
  }
  // Without a report, the run continues unless something now blocks it.
  const last = report ?? { ...noFindings, id: run.id, failure: verifyBlocker(view, volume, run) };
  if (last.failure === "") return undefined;
  const fault = `backup ${run.snapshotId.slice(0, 8)} of volume ${volume.id} is faulty: ${last.failure}`;
  return withVerification(volume, { run: null, last, ...(last.isFaulty && { fault }) });
}

function verifyBlocker(view: StoreView, volume: Volume, { nodeId }: VerifyRun): string {
  const blocker = backupBlocker(view, volume);
  if (blocker !== undefined) return blocker.reason;
  return volume.home?.nodeId === nodeId ? "" : "it has moved to another node: try again";
}

function withVerification(volume: Volume, change: Partial<Verification>): Volume {
  const backups = volume.backups ?? noBackups;
  return {
    ...volume,
    backups: {
      ...backups,
      verification: { ...noVerification, ...backups.verification, ...change },
    },
  };
}
