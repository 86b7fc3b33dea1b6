import assert from "node:assert/strict";
import { beforeStopSignalMs } from "../../../src/model/networks/balancer-labels.ts";
import { applyAssignments, emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import { planLastAssignments } from "../../../src/worker/stop-serving.ts";
import { aTask } from "../../support/fakes/builders.ts";

describe("the last assignments of a removed node", () => {
  it("keep a task, and stop it without waiting for its connections", () => {
    const task = aTask({ desiredState: "RUNNING" });
    const set = { ...emptyAssignmentSet, task: new Map([[task.id, task]]) };
    const after = applyAssignments(set, planLastAssignments(set)).set.task.get(task.id);
    assert.equal(after?.desiredState, "SHUTDOWN");
    assert.equal(beforeStopSignalMs(after?.serviceAnnotations?.labels), 0);
  });
});
