import assert from "node:assert/strict";
import { readCounts } from "../../../../src/worker/traffic/read-counts.ts";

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
