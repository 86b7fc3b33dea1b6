import assert from "node:assert/strict";
import {
  readCounts,
  readRows,
} from "../../../../../../src/platform/sites/worker/traffic/read-counts.ts";
import { readWaits } from "../../../../../../src/platform/sites/worker/traffic/read-waits.ts";

function row(names: string, given: { ok?: number; failed?: number; broken?: number; ms?: number }) {
  const cells: (number | string)[] = [...names.split(","), ...Array(200).fill("")];
  cells[14] = given.broken ?? 0;
  cells[40] = given.ok ?? 0;
  cells[43] = given.failed ?? 0;
  cells[60] = given.ms ?? 0;
  return cells.join(",");
}

describe("the counts of a proxy", () => {
  const services: Record<string, string> = { b0: "web", b1: "web", b2: "empty", b3: "idle" };
  const counts = readCounts(
    readRows(
      [
        "# pxname,svname,qcur",
        row("b0,t1:80", { ok: 10, ms: 10 }),
        row("b0,t2:80", { failed: 10, broken: 2, ms: 40 }),
        row("b0,BACKEND", { ok: 10, failed: 12, broken: 2, ms: 999 }),
        row("b1,t1:81", { ok: 30, ms: 50 }),
        row("b1,BACKEND", { ok: 30 }),
        row("b2,BACKEND", { failed: 5 }),
        row("b3,t3:80", {}),
        row("b3,BACKEND", {}),
        row("successor_http,current", { ok: 7 }),
        "",
      ].join("\n"),
      (name) => services[name],
    ),
  );

  it("add up the backends of a service, with the proxy's own errors", () => {
    assert.deepEqual(counts.services, [
      { id: "web", requests: 52, errors: 12, latencyMs: 40 },
      { id: "empty", requests: 5, errors: 5, latencyMs: 0 },
    ]);
  });

  it("add up the ports of a task, and count a missing answer as an error", () => {
    assert.deepEqual(counts.tasks, [
      { id: "t1", requests: 40, errors: 0, latencyMs: 40 },
      { id: "t2", requests: 12, errors: 12, latencyMs: 40 },
    ]);
  });
});

// The counters are those that HAProxy 2.6 shows for one such request.
describe("the requests without an answer", () => {
  const columns = {
    scur: 4,
    stot: 7,
    econ: 13,
    eresp: 14,
    wretr: 15,
    upgraded: 39,
    ok: 40,
    left: 49,
    cut: 50,
  };
  const rowsOf = (given: Readonly<Record<string, number>>) => {
    const cells: (number | string)[] = ["b0", "t:80", ...Array(70).fill("")];
    for (const [name, column] of Object.entries(columns)) cells[column] = given[name] ?? 0;
    return readRows(cells.join(), () => "web");
  };
  const cases: [string, before: number, Record<string, number>, want: object | undefined][] = [
    ["one that hangs", 0, { scur: 1, stot: 1 }, { waiting: 1 }],
    ["one that still hangs", 1, { scur: 1 }, { waiting: 1 }],
    ["one whose client gives up", 1, { left: 2 }, { abandoned: 1 }],
    ["one by HTTP/2 that the task closes", 0, { stot: 1 }, { dropped: 1 }],
    ["one whose answer may not have been counted", 1, { stot: 9, ok: 9 }, { abandoned: 1 }],
    ["no late answer", 1, { ok: 1 }, undefined],
    ["no stream", 0, { scur: 1, stot: 1, ok: 1 }, undefined],
    ["no stream whose client leaves", 0, { left: 1 }, undefined],
    ["no websocket", 0, { scur: 9, stot: 1, upgraded: 1 }, undefined],
    [
      "refused connections, apart from the others",
      0,
      { stot: 6, econ: 1, wretr: 5 },
      { refused: 6 },
    ],
  ];
  for (const [name, before, given, want] of cases) {
    it(`include ${name}`, () => {
      const { waits } = readWaits(rowsOf(given), new Map([["b0/t:80", before]]));
      assert.deepEqual(
        waits[0],
        want && { id: "t", waiting: 0, abandoned: 0, dropped: 0, ...want },
      );
    });
  }

  it("leave an answer that breaks off to count as one error", () => {
    const { tasks } = readCounts(rowsOf({ stot: 1, ok: 1, eresp: 1, cut: 1 }));
    assert.deepEqual(tasks, [{ id: "t", requests: 1, errors: 1, latencyMs: 0 }]);
  });
});
