import { mkdir } from "node:fs/promises";
import { runCommand } from "../../../../base/command.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import { type RestoreDeps, restoreSnapshot } from "../backups/restore-snapshot.ts";
import { checkFreeSpace, watchFreeSpace } from "../rsync/free-space.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import { obtainImages, type ReceiveMoveDeps } from "./receive-move.ts";

const clearTimeoutMs = 30 * 60_000;

/** Runs a restore from scratch, and aborts it before the disk fills up. */
export async function receiveSnapshot(
  { receive, ...incoming }: IncomingCopy,
  deps: RestoreDeps & Pick<ReceiveMoveDeps, "taskImages"> & { readonly log: Logger },
): Promise<void> {
  const { folder, workFolder } = incoming;
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  const findArgs = [folder, workFolder, "-mindepth", "1", "-delete"];
  await runCommand("find", findArgs, { timeoutMs: clearTimeoutMs });
  await checkFreeSpace(folder);
  const stop = new AbortController();
  const signal = AbortSignal.any([incoming.signal, stop.signal]);
  watchFreeSpace(folder, deps.clock, signal).catch((error: unknown) => stop.abort(error));
  try {
    const images = obtainImages(receive, signal, deps).catch((error: unknown) => stop.abort(error));
    const { loss } = await restoreSnapshot(
      { ...incoming, snapshotId: receive.snapshotId, signal },
      deps,
    );
    await images;
    signal.throwIfAborted();
    if (loss === undefined) return;
    if (receive.requiresMetadata) {
      throw new ClusterError(
        "DATA_LOSS",
        `${loss}; choose a node with another file system or a newer restic; or accept that by adding --allow-metadata-loss to "skep volume restore"`,
      );
    }
    deps.log.warn({ volume: incoming.command.name, loss }, "a restore has not kept all metadata");
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    stop.abort();
  }
}
