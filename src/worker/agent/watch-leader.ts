import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { type Random, randomInteger } from "../../base/random.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";

const retryMs = 5_000;

export interface WatchLeaderDeps {
  readonly channels: Pick<ChannelPool, "serverStream">;
  readonly managers: () => readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Has another manager report the successors of `leader`, until the signal aborts. A session with a dead host takes up
 * to four seconds to time out, and the node's load balancers would use that host's tasks for as long. Never rejects.
 */
export async function watchLeader(
  leader: string,
  onLeader: (address: string) => void,
  signal: AbortSignal,
  { channels, managers, clock, random, log }: WatchLeaderDeps,
): Promise<void> {
  while (!signal.aborted) {
    const followers = managers().filter((address) => address !== leader);
    // A single follower cannot win an election without the leader.
    const follower =
      followers.length < 2 ? undefined : followers[randomInteger(random, 0, followers.length - 1)];
    if (follower !== undefined) {
      try {
        const news = channels.serverStream(follower, "Dispatcher", "WatchLeader", {}, { signal });
        for await (const { address } of news) onLeader(address);
      } catch (error) {
        log.debug({ follower, err: errorMessage(error) }, "the watch for a new leader has ended");
      }
    }
    await sleep(clock, retryMs, signal).catch(() => {});
  }
}
