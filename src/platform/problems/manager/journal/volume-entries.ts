import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeTransfer } from "../../../../gen/skep/VolumeTransfer.ts";
import { reasonOf } from "../../../../model/reasons.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Entry, JournalEvent } from "../../model/entry.ts";
import { aboutService, aboutVolume, hostOf } from "./about.ts";

/** The entries for the end of a transfer, and for the start of an automatic restore. */
export function* transferEntries(
  view: StoreView,
  volume: Volume,
  before: Volume,
  { id, atMs }: Pick<Entry, "id" | "atMs">,
): Generator<Entry> {
  if (before.transfer?.id === volume.transfer?.id) return;
  const about = ({ toNodeId }: VolumeTransfer) => ({
    ...aboutVolume(view, volume),
    node: hostOf(view, toNodeId),
    atMs,
  });
  if (before.transfer) {
    const fact = endOf(before.transfer, volume, before.home?.hostname ?? "");
    if (fact) yield { ...about(before.transfer), id, fact };
  }
  if (volume.transfer?.automatic)
    yield { ...about(volume.transfer), id: `${id}/begun`, fact: stepOf(volume.transfer, "begun") };
}

/** The entry for a backup that has succeeded, has failed, or could not begin. */
export function backupEntries(
  view: StoreView,
  volume: Volume,
  { backups: before }: Volume,
  { id, atMs }: Pick<Entry, "id" | "atMs">,
): Entry[] {
  if (!volume.backups) return [];
  const { result, failures, error, triedAt, pausedMs = 0 } = volume.backups;
  const entryOf = (timeMs: number, fact: JournalEvent): Entry => ({
    ...aboutVolume(view, volume),
    node: before?.run ? hostOf(view, before.run.nodeId) : volume.home?.hostname,
    id: `${id}/backup`,
    atMs: timeMs,
    fact,
  });
  if (failures > (before?.failures ?? 0)) {
    // `pausedMs` is the sum over a backup's attempts.
    const pauseMs = Math.max(0, pausedMs - (before?.pausedMs ?? 0));
    return [entryOf(atMs, { type: "backup", backup: "", pauseMs, error })];
  }
  // Without a run, a check of the repository has only corrected which backup is the last.
  if (!result || !before?.run || result.snapshotId === before.result?.snapshotId) return [];
  // The time of capture is by the node's clock.
  const capturedMs = Math.min(atMs, Math.max(timestampMs(triedAt), timestampMs(result.at)));
  const { snapshotId: backup, pauseMs } = result;
  return [entryOf(capturedMs, { type: "backup", backup, pauseMs })];
}

/** The entry for a task that its node has fenced. The node can report that only once it reaches a leader again. */
export function fencingEntries(
  view: StoreView,
  task: Task,
  before: Task | undefined,
  atMs: number,
): Entry[] {
  if (!isFenced(task) || (before && isFenced(before))) return [];
  const annotations = task.serviceAnnotations;
  const node = hostOf(view, task.nodeId);
  const name = `${annotations?.name}.${task.slot || node}`;
  const fact = { type: "fenced", task: name, cause: task.status?.err ?? "" } as const;
  return [{ ...aboutService({ annotations }), node, id: `fenced/${task.id}`, atMs, fact }];
}

function endOf(transfer: VolumeTransfer, after: Volume, from: string): JournalEvent | undefined {
  const { id, kind, copyId, snapshotId: backup, backupAt, automatic } = transfer;
  const error = after.failure?.transferId === id ? after.failure.reason : undefined;
  // The transfer neither failed nor completed: it was dropped as no longer needed.
  if (error === undefined && after.home?.copyId !== copyId)
    return automatic ? stepOf(transfer, "dropped") : undefined;
  const missing = automatic && {
    missing: { fromMs: timestampMs(backupAt), untilMs: timestampMs(automatic.lastSeenAt) },
  };
  return { type: "transfer", kind, from, backup, error, ...missing };
}

function stepOf({ automatic, backupAt }: VolumeTransfer, step: "begun" | "dropped"): JournalEvent {
  const from = automatic?.hostname ?? "";
  return { type: "auto-restore", step, from, backupMs: timestampMs(backupAt) };
}

function isFenced(task: Task): boolean {
  return reasonOf(task)?.kind === "fenced";
}
