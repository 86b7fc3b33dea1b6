import type { Logger } from "../../base/log.ts";
import type { DiskHealth } from "../../worker/pressure/disk-health.ts";

/**
 * Ends the daemon, so that the next one reads the log from the disk. None could start on a sick disk, so there this one
 * goes on without Raft until the disk is sound: it reports the fault, and sends its volumes to other nodes.
 */
export async function exitAfterRaftFailure(
  err: unknown,
  disk: DiskHealth,
  log: Logger,
): Promise<void> {
  await disk.check(true);
  if (disk.isSick) {
    log.error(
      { err },
      "the raft log cannot be written; this manager stops voting until its disk is repaired",
    );
    await new Promise<void>((resolve) => disk.onChange(() => disk.isSick || resolve()));
  }
  log.error({ err }, "the raft log cannot be written; exiting to recover from disk");
  process.exit(1);
}
