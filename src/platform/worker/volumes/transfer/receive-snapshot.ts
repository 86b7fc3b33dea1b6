import { mkdir } from "node:fs/promises";
import { anySignal } from "../../../../base/async/any-signal.ts";
import { runCommand } from "../../../../base/command.ts";
import { type RestoreDeps, restoreSnapshot } from "../backups/restore-snapshot.ts";
import { checkRoom, watchRoom } from "../rsync/room.ts";
import type { Filling } from "./filling.ts";

const emptyingMsMax = 30 * 60_000;

/** Carries out a restore from its beginning, and stops it before the disk is full. */
export async function receiveSnapshot(
  { receive, ...filling }: Filling,
  deps: RestoreDeps,
): Promise<void> {
  const { folder, workFolder } = filling;
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  const emptying = [folder, workFolder, "-mindepth", "1", "-delete"];
  await runCommand("find", emptying, { timeoutMs: emptyingMsMax });
  await checkRoom(folder);
  const stop = new AbortController();
  const signal = anySignal(filling.signal, stop.signal);
  watchRoom(folder, deps.clock, signal).catch((error: unknown) => stop.abort(error));
  try {
    await restoreSnapshot({ ...filling, snapshotId: receive.snapshotId, signal }, deps);
    signal.throwIfAborted();
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    stop.abort();
  }
}
