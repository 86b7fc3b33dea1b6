import assert from "node:assert/strict";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import { nodeInfoOf } from "../../../src/scheduler/node-info.ts";
import { schedule } from "../../../src/scheduler/schedule.ts";
import { aNode, aTask, aTaskSpec } from "../../support/fakes/builders.ts";

const nowSeconds = 1_700_001_000;
type Condition = "fine" | "low" | "full" | "rejected" | "rejected long ago";

/** Each node is a zone of its own, and has 4 CPUs. */
function nodeIn(condition: Condition, index: number) {
  const id = String(index);
  const isShort = condition === "low" || condition === "full";
  const shortages = isShort ? [{ resource: "disk", isUsedUp: condition === "full" }] : [];
  const node = aNode({
    id,
    spec: { annotations: { labels: { zone: id } } },
    description: { resources: { nanoCpus: 4e9 }, pressure: { shortages } },
  });
  const seconds = nowSeconds - (condition === "rejected" ? 1 : 600);
  const status = {
    state: "REJECTED",
    reason: { kind: "node-fault" },
    timestamp: { seconds },
  } as const;
  return nodeInfoOf(node, condition.startsWith("rejected") ? [aTask({ status })] : []);
}

describe("the scheduler, with nodes under pressure", () => {
  const large = { spec: aTaskSpec({ resources: { reservations: { nanoCpus: 3e9 } } }) };
  const preferences = [{ spread: { descriptor: "node.labels.zone" } }];
  const zoned = { spec: aTaskSpec({ placement: { preferences } }) };
  const many = Array<Condition>(20).fill("fine");
  const cases: [name: string, nodes: Condition[], task: TaskInput, want: string][] = [
    ["uses the others", ["low", "fine", "full", "fine"], {}, "1313"],
    ["does so for a small group in a large cluster", ["low", ...many], {}, "1"],
    ["does so against a spread preference", ["full", "fine", "rejected"], zoned, "111"],
    ["spreads as ever when all are low", ["low", "low"], {}, "0101"],
    ["still uses a full node if there is no other", ["full"], {}, "00"],
    ["uses the least bad ones next", ["full", "rejected", "low", "fine"], large, "3210"],
    ["forgets a rejection", ["rejected long ago", "fine"], {}, "01"],
    ["gives a global service's task its node", ["full", "fine"], { nodeId: "0" }, "0"],
  ];
  for (const [name, conditions, given, want] of cases) {
    it(name, () => {
      const tasks = [...want].map((_, index) =>
        aTask({ id: `t${index}`, nodeId: "", status: { state: "PENDING" }, ...given }),
      );
      const nodes = conditions.map(nodeIn);
      const { assignments } = schedule({ tasks, nodes, nowMs: nowSeconds * 1000 });
      assert.equal(assignments.map(({ nodeId }) => nodeId).join(""), want);
    });
  }
});
