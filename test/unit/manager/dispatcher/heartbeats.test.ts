import assert from "node:assert/strict";
import { Heartbeats, nextBeatMs } from "../../../../src/manager/dispatcher/heartbeats.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";

describe("heartbeats", () => {
  it("report an overdue node once", () => {
    const clock = new FakeClock();
    const overdue: string[] = [];
    const heartbeats = new Heartbeats({ clock, onOverdue: (id) => overdue.push(id) });
    heartbeats.beat("a", 50, 2);
    heartbeats.beat("b", 50, 2);
    clock.advance(99);
    heartbeats.beat("a", 50, 2);
    clock.advance(50);
    assert.deepEqual(overdue, ["b"]);
    heartbeats.forget("a");
    clock.advance(1_000);
    assert.deepEqual([overdue, clock.pending], [["b"], 0]);
  });

  it("are due after one period, give or take a tenth", () => {
    const at = (float: number) =>
      nextBeatMs(5_000, { float: () => float, bytes: () => new Uint8Array() });
    assert.deepEqual([at(0), at(0.5), at(1)].map(Math.round), [4_500, 5_000, 5_500]);
  });
});
