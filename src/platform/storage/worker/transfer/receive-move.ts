import { withDeadline } from "../../../../base/async/deadline.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { syncFileSystemOf } from "../../../../base/kernel/sync-file-system.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { DescribeCopyResponse } from "../../../../gen/skep/DescribeCopyResponse.ts";
import type { ChannelPool } from "../../../../rpc/channel-pool.ts";
import type { TaskImages } from "../../../images/worker/task-images.ts";
import { compareManifests } from "../manifest/compare-manifests.ts";
import { manifestOf } from "../manifest/manifest-thread.ts";
import { repeatLivePass } from "../rsync/live-passes.ts";
import { runPass } from "../rsync/pass.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import {
  describeRemote,
  type RemoteSenderDeps,
  remoteManifest,
  remoteSender,
  sourceOf,
} from "./remote-sender.ts";
import { retryWithinStage } from "./stage-retries.ts";

/** The delay between rsync passes while the move waits for another volume or for a job. */
const passIntervalMs = 15_000;
const shortPassMs = 3_000;
const syncMsMax = 60_000;

/** The work on the copy's disk, which needs root. */
const diskSteps = { runPass, verifyMove, syncFileSystemOf };

export interface ReceiveMoveDeps {
  readonly diskSteps?: typeof diskSteps;
  readonly taskImages: Pick<TaskImages, "obtain">;
  /** Opens the connection of one stage. */
  readonly openPeers: () => Pick<ChannelPool, "unary" | "serverStream" | "upload" | "stop">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Fetches the volume's labels and creation time from the source node. */
export async function fetchSourceMetadata(
  { command, receive, signal }: Pick<IncomingCopy, "command" | "receive" | "signal">,
  { openPeers, clock }: ReceiveMoveDeps,
): Promise<Pick<DescribeCopyResponse, "labels" | "createdAtMs">> {
  const peers = openPeers();
  const describe = () => describeRemote(sourceOf(command, receive), peers, signal);
  const { labels, createdAtMs } = await retryWithinStage(
    { stage: receive.stage, signal, clock },
    describe,
  ).finally(() => peers.stop());
  return { labels, createdAtMs };
}

/**
 * Runs one stage of a volume move. The copying stage syncs while the tasks still run, calls `onReady` once it has
 * converged, and repeats until aborted. The final stage copies the rest after the tasks have stopped, and
 * verifies the copy.
 */
export async function receiveMove(
  incoming: IncomingCopy,
  onReady: () => void,
  deps: ReceiveMoveDeps,
): Promise<void> {
  const { command, receive, folder, workFolder, onProgress, signal } = incoming;
  const { clock, random, diskSteps: disk = diskSteps } = deps;
  const retryOptions = { stage: receive.stage, signal, clock };
  const peers = deps.openPeers();
  const from = remoteSender(sourceOf(command, receive), { peers, clock, random });
  const pass = { from, to: folder, workFolder, onProgress, signal, clock };
  // Flushing during the copying stage leaves less to flush while the service is down.
  const sync = () => disk.syncFileSystemOf(folder);
  const livePass = () => disk.runPass({ ...pass, isLive: true }).then(sync);
  try {
    if (receive.stage === "STAGE_FINAL") {
      await retryWithinStage(retryOptions, () => disk.runPass({ ...pass, isLive: false }));
      const synced = sync();
      synced.catch(() => {}); // It runs during the verification, and is awaited afterwards.
      await retryWithinStage(retryOptions, () => disk.verifyMove(incoming, { ...deps, peers }));
      return await withDeadline(clock, syncMsMax, "writing the copy to disk", synced);
    }
    await obtainImages(receive, signal, deps);
    for (;;) {
      await retryWithinStage(retryOptions, () => repeatLivePass(clock, shortPassMs, livePass));
      onReady();
      await sleep(clock, passIntervalMs, signal);
    }
  } finally {
    peers.stop();
  }
}

/** Fetches the images of the tasks that will use the copy. */
export async function obtainImages(
  { images, stage }: IncomingCopy["receive"],
  signal: AbortSignal,
  { taskImages, clock }: Pick<ReceiveMoveDeps, "taskImages" | "clock">,
): Promise<void> {
  for (const { reference, registryAuth } of images) {
    await retryWithinStage({ stage, signal, clock }, () =>
      taskImages.obtain(reference, registryAuth, signal),
    );
  }
}

/** Compares the metadata of the finished copy with the source's. Throws DATA_LOSS if they differ. */
async function verifyMove(
  { command, receive, folder, workFolder, signal }: IncomingCopy,
  deps: RemoteSenderDeps,
): Promise<void> {
  const difference = await compareManifests({
    original: remoteManifest(sourceOf(command, receive), deps, signal),
    copy: manifestOf(folder, signal),
    workFolder,
    signal,
  });
  if (difference !== undefined)
    throw new ClusterError("DATA_LOSS", `the copy differs from the source: ${difference}`);
}
