import { availableParallelism, loadavg } from "node:os";
import type { Clock } from "../../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import type { VolumeFreezer } from "../../../runtime/freezer/volume-freezer.ts";
import { repeatLivePass } from "../../storage/worker/rsync/live-passes.ts";
import {
  jailsPerPass,
  type PassOptions,
  runPass,
  takeInventory,
} from "../../storage/worker/rsync/pass.ts";
import { folderSender } from "../../storage/worker/rsync/sender.ts";
import { Standby } from "../../storage/worker/rsync/standby.ts";
import { isLittle, pauseTooLong } from "./pause-failure.ts";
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
  // The size of each member's files that are being written, by its latest listing.
  const changingBytes = new Map(members.map((member) => [member, member.survey.recentBytes]));
  const work = () => ({
    entries: members.reduce((sum, { survey }) => sum + survey.entries, 0),
    copiedBytes: [...changingBytes].reduce(
      (sum, [{ isCloned }, bytes]) => sum + (isCloned ? 0 : bytes),
      0,
    ),
  });
  const passOverAll = async (
    options: Pick<PassOptions, "isLive" | "signal" | "onProgress" | "launch">,
  ) => {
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
        // The first pass has its own callback, and also copies the files that are at rest.
        onProgress: (_done: number, total: number) => void changingBytes.set(member, total),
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
  const standby = new Standby();
  const lastPass = async (frozen: AbortSignal) => {
    [atMs, sinceMs] = [clock.now(), clock.monotonic()];
    pause.lastStartMs = sinceMs;
    await passOverAll({ isLive: false, launch: standby.launch, signal: frozen });
  };
  try {
    // One more jail for each member makes its reflinks.
    if (isLittle(work())) await standby.fill(members.length * (jailsPerPass + 1), signal);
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
    const host = { loadAverage: loadavg()[0] ?? 0, cpus: availableParallelism() };
    throw pauseTooLong({ ...work(), ...host, maxPauseMs, wasFrozen: sinceMs !== undefined });
  } finally {
    standby.close();
  }
}
