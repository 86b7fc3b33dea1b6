import assert from "node:assert/strict";
import { ReconnectTracker } from "../../../../src/manager/dispatcher/reconnect-tracker.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";

const cases = [
  { nodes: 50, connected: 9, afterMs: 0, missing: "a new node", want: false },
  { nodes: 51, connected: 50, afterMs: 4_000, missing: "a new node", want: true },
  { nodes: 51, connected: 50, afterMs: 5_000, missing: "a new node", want: false },
  { nodes: 50, connected: 50, afterMs: 0, missing: "node 1", want: false },
  { nodes: 1_800, connected: 1_800, afterMs: 29_000, missing: "node 1", want: true },
  { nodes: 1_801, connected: 1_800, afterMs: 35_000, missing: "a new node", want: false },
  { nodes: 5_000, connected: 12, afterMs: 45_000, missing: "node 1", want: true },
  { nodes: 5_000, connected: 2, afterMs: 45_000, missing: "node 1", want: true },
  { nodes: 5_000, connected: 12, afterMs: 80_000, missing: "node 1", want: false },
];

describe("ReconnectTracker", () => {
  for (const { nodes, connected, afterMs, missing, want } of cases) {
    it(`${want ? "waits for" : "gives up"} ${missing} ${afterMs} ms after ${connected} of ${nodes} have connected`, () => {
      const clock = new FakeClock();
      const tracker = new ReconnectTracker(clock);
      clock.advance(10_000);
      for (let node = 0; node < connected; node += 1) tracker.add(`node ${node}`);
      clock.advance(afterMs);
      assert.equal(tracker.mayBeWaiting(missing, 5_000, nodes), want);
    });
  }
});
