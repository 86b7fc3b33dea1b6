import { backupLabels } from "../../../../api/syntax/volume-labels.ts";
import type { Clock } from "../../../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../../base/errors.ts";
import type { VolumeFreezer } from "../../../../runtime/freezer/volume-freezer.ts";
import { repeatLivePass } from "../rsync/live-passes.ts";
import { type PassOptions, runPass, takeInventory } from "../rsync/pass.ts";
import { folderSender } from "../rsync/sender.ts";
import type { Preparation, PreparedMember } from "./prepare-copies.ts";
import { cloneChanges } from "./reflinks.ts";
import { foldersIn } from "./scratch.ts";

/** Live passes are repeated until one is about this short, which keeps the freeze short too. */
const shortPassMs = 1_000;

/**
 * Takes a consistent copy of volumes that are in use: rsync passes while the containers run, then a final pass while
 * they are frozen. Returns the time of the copy.
 */
export async function createPointInTimeCopy(
  members: readonly PreparedMember[],
  { job, root, reserveBytes }: Pick<Preparation, "job" | "root" | "reserveBytes">,
  { freezer, clock }: { freezer: Pick<VolumeFreezer, "whileFrozen">; clock: Clock },
): Promise<number> {
  const { signal, pause } = job;
  const passOverAll = async (options: Pick<PassOptions, "isLive" | "signal" | "onProgress">) => {
    for (const member of members) {
      const from = folderSender(member.dataPath, clock);
      const beforeRsync = member.isCloned
        ? () => cloneChanges(member, { root, ...options })
        : undefined;
      const pass = {
        from,
        ...foldersIn(member.folder),
        beforeRsync,
        reserveBytes,
        clock,
        ...options,
      };
      await runPass(pass).catch((cause: unknown) => {
        signal.throwIfAborted();
        if (isClusterError(cause, "RESOURCE_EXHAUSTED")) throw cause;
        const text = `the copy beside the volume failed: ${errorMessage(cause)}`;
        throw new ClusterError("FAILED_PRECONDITION", text, { cause });
      });
    }
  };
  const onProgress = (done: number, total: number) => job.onProgress("BACKUP_COPYING", done, total);
  await repeatLivePass(clock, shortPassMs, (isFirst) =>
    passOverAll({ isLive: true, signal, ...(isFirst && { onProgress }) }),
  );
  for (const { folder } of members) await takeInventory({ ...foldersIn(folder), signal });
  const maxPauseMs = Math.max(...members.map(({ command }) => command().maxPauseMs));
  const limitMs = Math.max(0, maxPauseMs - pause.totalMs);
  let [atMs, sinceMs]: [number, number | undefined] = [0, undefined];
  const lastPass = async (frozen: AbortSignal) => {
    [atMs, sinceMs] = [clock.now(), clock.monotonic()];
    pause.lastStartMs = sinceMs;
    await passOverAll({ isLive: false, signal: frozen });
  };
  try {
    const names = members.map(({ volume }) => volume.name);
    const pauseMs = await freezer.whileFrozen(names, { limitMs, signal }, lastPass);
    pause.totalMs += pauseMs;
    return atMs;
  } catch (error) {
    if (!isClusterError(error, "DEADLINE_EXCEEDED")) {
      if (sinceMs !== undefined) pause.totalMs += clock.monotonic() - sinceMs;
      throw error;
    }
    pause.totalMs += limitMs;
    throw pauseTooLong(
      maxPauseMs,
      members.every(({ isCloned }) => isCloned),
    );
  }
}

function pauseTooLong(maxPauseMs: number, hasReflinks: boolean): ClusterError {
  // Suggest ten times the current limit, up to an hour.
  const suggestedMinutes = Math.min(Math.ceil((10 * maxPauseMs) / 60_000), 60);
  const label = backupLabels.maxPause;
  const [cause, otherWay] = hasReflinks
    ? ["too many files", ""]
    : [
        "too many files, or too large ones are being written",
        ". On XFS and Btrfs, the size of a file does not lengthen the pause",
      ];
  return new ClusterError(
    "DEADLINE_EXCEEDED",
    `the last changes could not be copied in a pause of ${maxPauseMs / 1000} s, because the volume has ${cause}: allow more with the label ${label} on the service's mount, such as ${label}=${suggestedMinutes}m${otherWay}`,
  );
}
