import assert from "node:assert/strict";
import {
  History,
  historyBytes,
} from "../../../../../../src/platform/monitoring/manager/metrics/history.ts";
import {
  HistoryTable,
  nextStepMs,
} from "../../../../../../src/platform/monitoring/manager/metrics/history-table.ts";
import { aUsage } from "../../../../../support/fakes/usage.ts";

describe("a history of metrics", () => {
  const curve = (history: History) => history.since(0).map(({ values }) => values[0]);
  const totals = (cpus: number) => ({
    usage: aUsage({ cpus }),
    restarts: 0,
    runningTasks: 1,
    measuredTasks: 1,
  });

  it("keeps the means of the last hour, and no old values in a gap", () => {
    const history = new History(10_000);
    for (let seconds = 0; seconds < 4_000; seconds += 5) history.add(seconds * 1_000, [seconds]);
    assert.deepEqual(
      curve(history),
      Array.from({ length: 360 }, (_, step) => 402.5 + 10 * step),
    );
    history.add(4_010_000, [1]);
    assert.deepEqual(curve(history).slice(-3), [3_992.5, Number.NaN, 1]);
  });

  it("keeps its past when the step changes with the number of objects", () => {
    const table = new HistoryTable(2 * historyBytes(10_000));
    const cpus = () => table.read("a", 0, 0).points.map(({ usage }) => usage?.cpus);
    table.add("a", 0, totals(1));
    table.add("a", 10_000, totals(3));
    table.fit(3);
    table.add("a", 20_000, totals(5));
    assert.deepEqual(cpus(), [2, 5]);
    table.fit(1);
    table.add("a", 30_000, totals(7));
    assert.deepEqual(cpus(), [2, 2, 5, 7]);
  });

  it("is kept for the last 500 ended tasks only", () => {
    const table = new HistoryTable(0);
    table.fit(1);
    for (let id = 0; id <= 500; id += 1) {
      table.add(`${id}`, 0, totals(1));
      table.end(`${id}`);
    }
    assert.deepEqual(
      ["0", "1"].map((id) => table.read(id, 0, 0).points.length),
      [0, 1],
    );
  });

  for (const { current, count, want } of [
    { current: 10, count: 3_500, want: 10 },
    { current: 10, count: 3_600, want: 20 },
    { current: 20, count: 3_500, want: 20 },
    { current: 20, count: 2_000, want: 10 },
    { current: 10, count: 100_000, want: 300 },
  ]) {
    it(`goes from steps of ${current} s to ${want} s with ${count} tasks`, () => {
      assert.equal(nextStepMs(current * 1_000, count, 36e6), want * 1_000);
    });
  }
});
