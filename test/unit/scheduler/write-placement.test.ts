import assert from "node:assert/strict";
import { writeAssignment } from "../../../src/scheduler/write-placement.ts";
import { aNode, aTask } from "../../support/fakes/builders.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";

const now = { seconds: 5, nanos: 0 };

describe("writeAssignment", () => {
  const cases = [
    { name: "no node changed", availability: "ACTIVE", nodesChanged: false, want: "ASSIGNED" },
    { name: "another node changed", availability: "ACTIVE", nodesChanged: true, want: "ASSIGNED" },
    {
      name: "the node was drained in the meantime",
      availability: "DRAIN",
      nodesChanged: true,
      want: "back",
    },
  ] as const;
  for (const { name, availability, nodesChanged, want } of cases) {
    it(name, () => {
      const { store, seed } = createMemoryStore();
      seed("node", aNode({ id: "n1", spec: { availability } }));
      seed("task", aTask({ id: "t1", nodeId: "", status: { state: "PENDING" } }));
      const tx = store.begin();
      const assignment = { taskId: "t1", nodeId: "n1", generic: [] };
      const back = writeAssignment(tx, assignment, now, nodesChanged);
      const task = tx.get("task", "t1");
      assert.equal(back === undefined ? task?.status?.state : "back", want);
      assert.equal(task?.nodeId, want === "back" ? "" : "n1");
    });
  }

  it("keeps the restarts that the slot has used", () => {
    const { store, seed } = createMemoryStore();
    seed("task", aTask({ status: { state: "PENDING" }, earlierRestarts: { count: 2 } }));
    const tx = store.begin();
    writeAssignment(tx, { taskId: "task1", nodeId: "n1", generic: [] }, now, false);
    const task = tx.get("task", "task1");
    assert.deepEqual([task?.nodeId, task?.earlierRestarts?.count], ["n1", 2]);
  });

  it("writes the allocated generic resources, and ignores a task that needs no node", () => {
    const { store, seed } = createMemoryStore();
    seed("node", aNode({ id: "n1" }));
    seed("task", aTask({ id: "t1", nodeId: "", status: { state: "PENDING" } }));
    seed("task", aTask({ id: "t2", nodeId: "", status: { state: "NEW" } }));
    const tx = store.begin();
    const generic = [{ discrete: { kind: "GPU", value: 2 }, resource: "discrete" as const }];
    for (const taskId of ["t1", "t2", "gone"]) {
      assert.equal(writeAssignment(tx, { taskId, nodeId: "n1", generic }, now, true), undefined);
    }
    assert.deepEqual(tx.get("task", "t1")?.assignedGenericResources, generic);
    assert.deepEqual(
      tx.changes().map(({ object }) => object.id),
      ["t1"],
    );
  });
});
