import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { Action } from "../../../../src/manager/orchestrator/actions.ts";
import { reconcileSlot } from "../../../../src/manager/orchestrator/reconcile-slot.ts";
import { specWith, ToyCluster } from "../../../support/raft/toy-cluster.ts";

/** Groups the tasks of a service by slot, as the store does. */
function tasksBySlot(tasks: readonly Task[]): Map<number, Task[]> {
  const slots = new Map<number, Task[]>();
  for (const task of tasks) {
    slots.set(task.slot, [...(slots.get(task.slot) ?? []), task]);
  }
  return slots;
}

/** Removes the ids of new tasks and the order, which may differ. */
function essence(actions: readonly Action[]): string[] {
  return actions
    .filter(({ kind }) => kind !== "wakeAt")
    .map((action) => {
      if (action.kind !== "createTask") return JSON.stringify(action);
      return `create ${action.task.slot} ${action.task.desiredState}`;
    })
    .sort();
}

describe("reconcileSlot", () => {
  it("plans the same actions as for the whole service, or leaves them to that", async () => {
    let compared = 0;
    let leftToAll = 0;
    const order = fc.constantFrom("STOP_FIRST" as const, "START_FIRST" as const);
    const behaviour = fc.constantFrom("runs" as const, "fails" as const, "is-refused" as const);
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), order, behaviour, fc.nat(), (...given) => {
        const [replicas, updateOrder, how, seed] = given;
        const config = { replicated: { replicas }, update: { order: updateOrder } };
        const cluster = new ToyCluster(specWith("v1", config));
        if (how !== "runs") cluster.behaviours.set("v2", how);
        cluster.check = () => {
          const slots = [...tasksBySlot(cluster.tasks).values()];
          const decisions = slots.map((tasks) =>
            reconcileSlot(cluster.service, tasks, cluster.nodes, cluster.context),
          );
          const known = decisions.filter((decision) => decision !== undefined);
          if (
            known.length < Math.max(slots.length, cluster.service.spec?.replicated?.replicas ?? 0)
          ) {
            leftToAll += 1;
            return;
          }
          if (slots.length > (cluster.service.spec?.replicated?.replicas ?? 0)) return;
          compared += 1;
          assert.deepEqual(essence(known.flat()), essence(cluster.decide()));
        };
        cluster.settle(200 + (seed % 5_000));
        cluster.changeNode("node1", { status: { state: "DOWN", message: "", addr: "" } });
        cluster.settle(seed % 20_000);
        cluster.updateSpec(specWith("v2", config));
        cluster.settle(60_000);
      }),
      { numRuns: 30 },
    );
    assert.ok(compared > 100, `only ${compared} states were compared`);
    assert.ok(leftToAll > 0, "an update was under way");
  });
});
