import assert from "node:assert/strict";
import { silentLogger } from "../../../../../../src/base/log.ts";
import {
  type AliveMark,
  DowntimeRecorder,
} from "../../../../../../src/platform/backups/manager/auto-restore/downtime-recorder.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

describe("a manager that ran for a minute, and starts again an hour later", () => {
  type End = "crash" | "stop" | "shutdown" | "crash on a full disk";
  const rows: [End, bootId: string, wantOffMinutes: number | undefined][] = [
    ["crash", "next boot", 59],
    ["shutdown", "next boot", 59],
    ["stop", "next boot", undefined],
    ["crash", "first boot", undefined],
    ["crash on a full disk", "next boot", undefined],
  ];
  for (const [end, bootId, want] of rows) {
    it(`after a ${end}, in the ${bootId}, was off for ${want ?? "no"} minutes`, async () => {
      let mark: AliveMark | undefined;
      let isFull = false;
      const start = (clock: FakeClock, id: string) => {
        const machine = {
          bootId: id,
          uptimeMs: () => 60_000,
          isShuttingDown: () => end === "shutdown",
          readMark: async () => mark,
          async writeMark(next: AliveMark | undefined) {
            if (isFull && next) throw new Error("ENOSPC");
            mark = next;
          },
        };
        const deps = { machine, hasLeases: () => true, hasLeader: () => true };
        const recorder = new DowntimeRecorder({ ...deps, clock, log: silentLogger });
        recorder.start();
        return recorder;
      };
      const before = new FakeClock();
      const first = start(before, "first boot");
      await before.run(30_000);
      isFull = end === "crash on a full disk";
      await before.run(30_000);
      if (end === "stop" || end === "shutdown") await first.stop();
      const later = new FakeClock(before.now() + 3_600_000);
      const second = start(later, bootId);
      await later.run(1);
      const downtime = second.downtime();
      assert.equal(downtime && Math.round((downtime.untilMs - downtime.fromMs) / 60_000), want);
      assert.ok(downtime === undefined || downtime.fromMs >= before.now());
    });
  }
});
