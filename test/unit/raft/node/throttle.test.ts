import assert from "node:assert/strict";
import { throttle } from "../../../../src/raft/node/throttle.ts";
import { FakeClock, settle } from "../../../support/fakes/fake-clock.ts";

describe("a throttled stream", () => {
  const cases: { name: string; workMs: number; isUrgent: boolean; wantTakenAfterMs: number[] }[] = [
    {
      name: "pauses for three times as long as it worked",
      workMs: 2,
      isUrgent: false,
      wantTakenAfterMs: [8, 16],
    },
    { name: "pauses for 20 ms at most", workMs: 50, isUrgent: false, wantTakenAfterMs: [70, 140] },
    {
      name: "combines short pauses",
      workMs: 0.25,
      isUrgent: false,
      wantTakenAfterMs: [0.25, 2],
    },
    { name: "does not pause for urgent work", workMs: 2, isUrgent: true, wantTakenAfterMs: [2, 4] },
    {
      name: "does not pause when there was no work",
      workMs: 0,
      isUrgent: false,
      wantTakenAfterMs: [0, 0],
    },
  ];
  for (const { name, workMs, isUrgent, wantTakenAfterMs } of cases) {
    it(name, async () => {
      const clock = new FakeClock();
      const askedAtMs: number[] = [];
      const working = async function* (): AsyncGenerator<Uint8Array> {
        for (let at = 0; at < 3; at += 1) {
          if (at > 0) askedAtMs.push(clock.monotonic());
          clock.advance(workMs);
          yield Buffer.from([at]);
        }
      };
      const taken: number[] = [];
      const stopping = new AbortController().signal;
      const deps = { clock, pauseRatio: 3, isUrgent: () => isUrgent, stopping };
      const reading = (async () => {
        for await (const [at = -1] of throttle(working(), deps)) {
          taken.push(at);
        }
      })();
      await clock.run(1_000);
      await reading;
      assert.deepEqual({ askedAtMs, taken }, { askedAtMs: wantTakenAfterMs, taken: [0, 1, 2] });
    });
  }

  it("stops its pause when everything stops", async () => {
    const clock = new FakeClock();
    const stop = new AbortController();
    const working = async function* (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < 3; at += 1) {
        clock.advance(2);
        yield Buffer.from([at]);
      }
    };
    let taken = 0;
    const deps = { clock, pauseRatio: 3, isUrgent: () => false, stopping: stop.signal };
    const reading = (async () => {
      for await (const _ of throttle(working(), deps)) taken += 1;
    })();
    await settle();
    assert.deepEqual({ taken, resting: clock.pending }, { taken: 1, resting: 1 });
    stop.abort();
    await reading;
    assert.deepEqual({ taken, resting: clock.pending }, { taken: 3, resting: 0 });
  });
});
