import { mkdir } from "node:fs/promises";
import { runCommand } from "../../../base/command.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { checkFreeSpace, watchFreeSpace } from "../../storage/worker/rsync/free-space.ts";
import type { BackupSource } from "../../storage/worker/transfer/copy-receiver.ts";
import type { IncomingCopy } from "../../storage/worker/transfer/incoming-copy.ts";
import { obtainImages, type ReceiveMoveDeps } from "../../storage/worker/transfer/receive-move.ts";
import { isUnavailable } from "../restic/failure.ts";
import { type RestoreDeps, restoreSnapshot } from "./restore-snapshot.ts";

const clearTimeoutMs = 30 * 60_000;

type SourceDeps = RestoreDeps & Pick<ReceiveMoveDeps, "taskImages"> & { readonly log: Logger };

export function backupSource(deps: SourceDeps): BackupSource {
  return { receive: (incoming) => receiveSnapshot(incoming, deps), isUnavailable };
}

/** Runs a restore from scratch, and aborts it before the disk fills up. Returns which metadata it has lost. */
export async function receiveSnapshot(
  { receive, ...incoming }: IncomingCopy,
  deps: SourceDeps,
): Promise<string | undefined> {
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
    if (loss === undefined) return undefined;
    if (receive.requiresMetadata) {
      throw new ClusterError(
        "DATA_LOSS",
        `${loss}; choose a node with another file system; or accept that by adding --allow-metadata-loss to "skep volume restore"`,
        { details: { metadataLoss: loss } },
      );
    }
    deps.log.warn({ volume: incoming.command.name, loss }, "a restore has not kept all metadata");
    return loss;
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    stop.abort();
  }
}
