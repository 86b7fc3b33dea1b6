import assert from "node:assert/strict";
import type { NodeMetricsJson } from "../../../../src/api/wire/metrics.ts";
import { metersOf } from "../../../../src/console/pages/nodes/meters.ts";
import { nodeHealth } from "../../../../src/console/pages/state/health.ts";
import { wireNode, wireTask } from "../../../support/console/wire-objects.ts";

describe("a host in the console", () => {
  const base = {
    State: "ready",
    TotalCPUs: 2,
    TotalMemoryBytes: 100,
    Usage: { CPUs: 0.02, MemoryBytes: 5 },
  };
  const Host = { CPU: null, Load: 46, MemoryBytes: 40, MemoryTotalBytes: 100, Disk: 0.93 };
  for (const [name, more, want] of [
    [
      "has its own figures, however idle its tasks are",
      { Host },
      "CPU –, Load 46.0!, Memory 40%, Disk 93%!",
    ],
    ["has none while it is down", { State: "down" }, "CPU –, Load –, Memory –, Disk –"],
  ] as const) {
    it(name, () => {
      const meters = metersOf({ ...base, ...more } as NodeMetricsJson);
      const texts = meters.map((meter) => `${meter.name} ${meter.text}${meter.isHigh ? "!" : ""}`);
      assert.equal(texts.join(", "), want);
    });
  }

  for (const [state, NodeID, want] of [
    ["running", "h1", "draining, 1 task left"],
    ["shutdown", "h1", "drained"],
    ["running", "h2", "drained"],
  ] as const) {
    it(`reads "${want}" after a drain of h1, with a ${state} task on ${NodeID}`, () => {
      const node = wireNode("h1");
      node.Spec.Availability = "drain";
      const tasks = new Map([["t1", wireTask(1, state, "shutdown", { NodeID })]]);
      assert.equal(nodeHealth(node, tasks).text, want);
    });
  }

  it("does not look fine under strain", () => {
    const node = wireNode("h1");
    node.Description.Strains = ["node-load", "disk-use"].map((Kind) => ({ Kind, Message: "" }));
    assert.deepEqual(nodeHealth(node, new Map()), {
      tone: "busy",
      text: "ready, overloaded, disk nearly full",
    });
  });
});
