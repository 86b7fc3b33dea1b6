import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { watchLeader } from "../../../src/worker/agent/watch-leader.ts";

describe("watchLeader", () => {
  for (const [name, managers, want] of [
    ["asks one follower, and survives its failure", ["a", "b", "c"], /^named by [bc]$/],
    ["asks nobody if no other leader could be elected", ["a", "b"], /^$/],
  ] as const) {
    it(name, async () => {
      const heard: string[] = [];
      const session = new AbortController();
      const done = watchLeader("a", (address) => heard.push(address), session.signal, {
        channels: {
          async *serverStream(follower: string) {
            yield { address: `named by ${follower}` } as never;
            throw new Error("the follower has stopped");
          },
        },
        managers: () => managers,
        clock: systemClock,
        random: systemRandom,
        log: silentLogger,
      });
      await setImmediate();
      session.abort();
      await done;
      assert.match(heard.join(), want);
    });
  }
});
