import assert from "node:assert/strict";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import type { TaskStatusInput } from "../../../src/gen/skep/TaskStatus.ts";
import {
  writeAssignment,
  writeClaim,
  writeExplanation,
} from "../../../src/scheduler/write-placement.ts";
import { aNode, aTask } from "../../support/fakes/builders.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { aVolume, stateWith } from "../../support/fakes/states.ts";
import { having, table } from "../../support/tables.ts";
import {
  aHostWithPath,
  aMounter,
  aTaskOf,
  pending,
  usedBy,
} from "../platform/storage/manager/volumes/mounting-services.ts";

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

const placement = { taskId: "task1", nodeId: "node2", generic: [] };

table(
  "an assignment keeps",
  (given: TaskInput) => {
    const tx = stateWith({ task: [aTask({ ...pending, ...given })] });
    writeAssignment(tx, placement, now, false);
    return tx.get("task", "task1");
  },
  {
    "the start period": [{ startPeriodMs: 9 }, having({ nodeId: "node2", startPeriodMs: 9 })],
    "the records of volumes": [
      { kept: {}, appliedVolumes: {} },
      having({ kept: {}, appliedVolumes: {} }),
    ],
  },
);

table(
  "an assignment is refused",
  (service: Service) => {
    const node = [aHostWithPath(1), aHostWithPath(2, { kind: "PATH_MISSING" })];
    const tx = stateWith({
      node,
      service: [service],
      volume: [aVolume(usedBy("db"))],
      task: [aTaskOf(service, pending)],
    });
    return writeAssignment(tx, placement, now, false)?.id;
  },
  {
    "away from the volume's home": [aMounter("db"), "task1"],
    "on a node without the path": [
      aMounter("db", ["/srv"], { service: { isReleased: true } }),
      "task1",
    ],
    "after a handover": [
      aMounter("db", ["/srv"], { service: { handover: { yielded: ["/srv"] } } }),
      "task1",
    ],
  },
);

table(
  "a claim",
  (status: TaskStatusInput) => {
    const tx = stateWith({ task: [aTask({ status: { state: "PENDING", ...status } })] });
    writeClaim(tx, placement, now);
    return tx.get("task", "task1")?.nodeId;
  },
  {
    "gives the task its node": [{}, "node2"],
    "replaces no earlier one": [{ reason: { kind: "claim" } }, "node1"],
  },
);

table(
  "an explanation",
  ([explanation, status]: [string, TaskStatusInput?]) => {
    const tx = stateWith({ task: [aTask({ status: { state: "PENDING", ...status } })] });
    writeExplanation(tx, { taskId: "task1", explanation }, now);
    return tx.get("task", "task1")?.status;
  },
  {
    "comes with a reason and a message": [
      ["full"],
      having({ reason: { kind: "no-node" }, message: "pending task scheduling" }),
    ],
    "keeps an earlier message": [["full", { message: "own" }], having({ message: "own" })],
    "is not written twice": [["full", { err: "full" }], having({ timestamp: null })],
    "ends with its reason": [
      ["", { err: "full", reason: { kind: "no-node" } }],
      having({ err: "", reason: undefined }),
    ],
  },
);
