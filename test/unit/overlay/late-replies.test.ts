import assert from "node:assert/strict";
import { sleep } from "../../../src/base/clock.ts";
import { type Echo, measurePath } from "../../../src/overlay/probes/measure-path.ts";
import { Pinger } from "../../../src/overlay/probes/pinger.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

describe("the measurement of a path", () => {
  const never = Number.POSITIVE_INFINITY;
  // `delayMs` is the round trip of a packet of this size, when `earlier` of that size were sent before.
  const cases: {
    name: string;
    delayMs: (bytes: number, earlier: number) => number;
    want: [received: number, pathMtu: number];
  }[] = [
    { name: "counts late replies", delayMs: () => 3_000, want: [20, 1450] },
    { name: "finds a dead path", delayMs: () => never, want: [0, 0] },
    { name: "finds a low MTU", delayMs: (bytes) => (bytes > 1400 ? never : 1), want: [20, 1400] },
    {
      name: "does not take a stall for a low MTU",
      delayMs: (bytes, earlier) => (bytes === 1450 && earlier < 3 ? never : 1),
      want: [20, 1450],
    },
  ];
  for (const { name, delayMs, want } of cases) {
    it(name, async () => {
      const clock = new FakeClock();
      const sizes: number[] = [];
      const echo: Echo = async (bytes, timeoutMs) => {
        const ms = delayMs(bytes, sizes.filter((size) => size === bytes).length);
        sizes.push(bytes);
        await sleep(clock, Math.min(ms, timeoutMs));
        return ms <= timeoutMs ? ms : undefined;
      };
      const measured = measurePath(echo, 1450, clock);
      await clock.run(10_000);
      const { received, pathMtu } = await measured;
      assert.deepEqual([received, pathMtu], want);
    });
  }
});

describe("an echo request whose timeout has passed", () => {
  for (const [name, readsBeforeReply, want] of [
    ["is answered by a reply that waits behind other packets", 5, 1],
    ["fails under an endless flood", Number.POSITIVE_INFINITY, undefined],
  ] as const) {
    it(name, async () => {
      const clock = new FakeClock();
      let reads = 0;
      const read = () => {
        reads += 1;
        const isDrained = reads > readsBeforeReply;
        return { replies: isDrained ? [{ sequence: 1, arrivalMs: 1 }] : [], isDrained };
      };
      const roundTrip = new Pinger({ send: () => 0, read }, clock).echo("10.0.0.2", 84, 1);
      await clock.run(1_000);
      assert.equal(await roundTrip, want);
    });
  }
});
