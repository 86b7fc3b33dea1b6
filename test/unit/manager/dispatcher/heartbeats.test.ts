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

  const paces = [
    { name: "was late once", given: [5, 14, 5], want: 15 },
    { name: "was late twice", given: [10, 5, 14, 5], want: 30 },
    { name: "gets ever slower", given: [14, 14, 40, 40], want: 60 },
    { name: "has recovered", given: [10, 14, ...new Array<number>(24).fill(5)], want: 15 },
    { name: "has restarted twice", given: [10, 14], restarts: true, want: 15 },
  ];
  for (const { name, given, restarts, want } of paces) {
    it(`wait ${want} s for a node that ${name}`, () => {
      const clock = new FakeClock();
      const overdueAtMs: number[] = [];
      const heartbeats = new Heartbeats({ clock, onOverdue: () => overdueAtMs.push(clock.now()) });
      for (const seconds of [0, ...given]) {
        clock.advance(seconds * 1_000);
        heartbeats.beat("a", 5_000, 3);
        if (restarts) heartbeats.newSession("a");
      }
      const lastMs = clock.now();
      clock.advance(100_000);
      assert.deepEqual(overdueAtMs, [lastMs + want * 1_000]);
    });
  }

  it("are due after one period, give or take a tenth", () => {
    const at = (float: number) =>
      nextBeatMs(5_000, { float: () => float, bytes: () => new Uint8Array() });
    assert.deepEqual([at(0), at(0.5), at(1)].map(Math.round), [4_500, 5_000, 5_500]);
  });
});
