import assert from "node:assert/strict";
import { currentCells } from "../../../../src/console/pages/state/placement.ts";
import { wireTask as task, wireNode, wireService } from "../../../support/console/wire-objects.ts";

describe("the console's grid", () => {
  const failed = task(1, "failed", "shutdown");
  const rows = [
    { name: "hides the history of a slot", given: [failed, task(2, "running")], want: ["t2 good"] },
    {
      name: "shows a failure while the successor waits",
      given: [failed, task(2, "ready", "ready")],
      want: ["t2 bad exit 3"],
    },
    { name: "shows a failure without a successor", given: [failed], want: ["t1 bad exit 3"] },
    {
      name: "hides a failure in a slot that is no longer needed",
      given: [failed, task(2, "running", "running", { Slot: 2 })],
      want: ["t2 good"],
    },
    {
      name: "shows both tasks during an update",
      given: [task(1, "running", "shutdown"), task(2, "starting")],
      want: ["t1 idle", "t2 busy"],
    },
    {
      name: "hides the replaced tasks of nodes that are down or removed",
      given: ["down", "gone"].map((NodeID, at) => task(at, "running", "shutdown", { NodeID })),
      want: [],
    },
    { name: "hides a completed task", given: [task(1, "complete", "complete")], want: [] },
    {
      name: "hides the tasks of a removed service",
      given: [task(1, "running", "remove", { ServiceID: "gone" })],
      want: [],
    },
  ];
  for (const { name, given, want } of rows) {
    it(name, () => {
      const running = given.filter(({ Status }) => Status.State === "running").length;
      const cells = currentCells({
        nodes: byId([wireNode("up"), wireNode("down", "down")]),
        services: byId([wireService(running)]),
        tasks: byId(given),
      });
      const texts = cells.map(({ task, tone, reason }) => [task.ID, tone, reason].join(" ").trim());
      assert.deepEqual(texts, want);
    });
  }
});

function byId<T extends { ID: string }>(objects: readonly T[]): Map<string, T> {
  return new Map(objects.map((object) => [object.ID, object]));
}
