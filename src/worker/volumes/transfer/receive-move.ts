import { withDeadline } from "../../../base/async/deadline.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import { errorMessage, isClusterError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { Random } from "../../../base/random.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { TaskImages } from "../../images/task-images.ts";
import { syncFileSystemOf } from "../copies/files.ts";
import type { Filling } from "./filling.ts";
import { remoteSender } from "./remote-sender.ts";
import { copyWhileLive } from "./rsync/live-passes.ts";
import { runPass } from "./rsync/pass.ts";

/** How long the source may be out of reach. In the final stage a service waits. */
const patienceMs = { STAGE_COPYING: 45_000, STAGE_FINAL: 12_000 };
/** The pause before another attempt doubles. The first is short, because the source's order may be on its way. */
const retryMs = { initial: 50, max: 1_000 };
/** The pause between passes while the move waits for another volume or for a job. */
const keepUpMs = 15_000;
const syncMsMax = 60_000;

export interface ReceiveMoveDeps {
  readonly taskImages: Pick<TaskImages, "obtain">;
  /** Opens the connection of one stage. */
  readonly openPeers: () => Pick<ChannelPool, "serverStream" | "upload" | "stop">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Carries out one stage of a move. The first calls `onReady`, and goes on until it is aborted. */
export async function receiveMove(
  { order, receive, folder, workFolder, onProgress, signal }: Filling,
  onReady: () => void,
  deps: ReceiveMoveDeps,
): Promise<void> {
  const { clock, random, log } = deps;
  const patiently = async (work: () => Promise<unknown>): Promise<void> => {
    const limitMs = patienceMs[receive.stage];
    let failingSinceMs: number | undefined;
    for (let pauseMs = retryMs.initial; ; pauseMs = Math.min(2 * pauseMs, retryMs.max)) {
      const startMs = clock.monotonic();
      try {
        await work();
        return;
      } catch (error) {
        if (signal.aborted || !isClusterError(error, "UNAVAILABLE", "ABORTED")) throw error;
        const nowMs = clock.monotonic();
        // An attempt that has lasted long had reached the source.
        if (failingSinceMs === undefined || nowMs - startMs > limitMs) failingSinceMs = nowMs;
        if (nowMs - failingSinceMs > limitMs) throw error;
        log.debug({ volume: order.name, err: errorMessage(error) }, "a move tries again");
        await sleep(clock, pauseMs, signal);
      }
    }
  };
  const peers = deps.openPeers();
  const source = {
    address: receive.fromAddress,
    volumeId: order.id,
    transferId: receive.transferId,
  };
  const from = remoteSender(source, { peers, clock, random });
  const pass = { from, to: folder, workFolder, onProgress, signal, clock };
  // What the first stage has written to disk need not be written while the service waits.
  const sync = () => syncFileSystemOf(folder);
  try {
    if (receive.stage === "STAGE_FINAL") {
      await patiently(() => runPass({ ...pass, isLive: false }));
      return await withDeadline(clock, syncMsMax, "writing the copy to disk", sync());
    }
    for (const { reference, registryAuth } of receive.images) {
      await patiently(() => deps.taskImages.obtain(reference, registryAuth, signal));
    }
    for (;;) {
      await patiently(() => copyWhileLive(pass, sync));
      onReady();
      await sleep(clock, keepUpMs, signal);
    }
  } finally {
    peers.stop();
  }
}
