import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import {
  type LoadedNode,
  nextRebalanceStep,
  wantsRebalancing,
} from "../../../../src/manager/orchestrator/rebalance.ts";
import { observedState, shouldRun } from "../../../../src/manager/orchestrator/task-queries.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { specWith, ToyCluster } from "../../../support/raft/toy-cluster.ts";

/** The number of the service's tasks on node1, node2 and so on, and the zone of each node. */
interface Layout {
  readonly counts: readonly number[];
  readonly zones?: readonly string[];
}

function loadedNodes({ counts, zones = [] }: Layout): LoadedNode[] {
  let slot = 0;
  return counts.map((count, at) => {
    const id = `node${at + 1}`;
    const labels = zones[at] === undefined ? {} : { zone: zones[at] };
    const spec = { annotations: { labels }, availability: "ACTIVE" as const };
    const tasks = Array.from({ length: count }, () => {
      slot += 1;
      return aTask({ id: `t${slot}`, slot, nodeId: id });
    });
    return { node: aNode({ id, spec }), tasks };
  });
}

function stepOf(nodes: readonly LoadedNode[], given: ServiceInput = {}, spread = false) {
  const tasks = nodes.flatMap(({ tasks: own }) => own);
  const service = aService({
    spec: aServiceSpec({ replicated: { replicas: tasks.length } }),
    ...given,
  });
  const preferences = [{ spread: { descriptor: "node.labels.zone" } }];
  const asked = (task: Task): Task =>
    spread && task.spec !== null
      ? aTask({ ...task, spec: { ...task.spec, placement: { preferences } } })
      : task;
  const all = nodes.map(({ node, tasks: own }) => ({ node, tasks: own.map(asked) }));
  return nextRebalanceStep(
    service,
    all.flatMap(({ tasks: own }) => own),
    () => all,
    0,
  );
}

describe("a rebalanced service", () => {
  const cases: { name: string; layout: Layout; spread?: boolean; want: string }[] = [
    {
      name: "moves a task away from the node with the most",
      layout: { counts: [4, 0] },
      want: "t4",
    },
    {
      name: "does nothing when the tasks are spread evenly",
      layout: { counts: [2, 2, 2] },
      want: "even",
    },
    {
      name: "does nothing when the tasks are as even as possible",
      layout: { counts: [2, 1, 1] },
      want: "even",
    },
    { name: "moves a task to a node that joined", layout: { counts: [3, 3, 0] }, want: "t3" },
    { name: "does nothing for a single task", layout: { counts: [1, 0] }, want: "even" },
    {
      name: "respects a spread preference",
      layout: { counts: [1, 1, 1, 3], zones: ["a", "a", "a", "b"] },
      spread: true,
      want: "even",
    },
    {
      name: "moves between zones",
      layout: { counts: [1, 1, 4], zones: ["a", "a", "b"] },
      spread: true,
      want: "t6",
    },
  ];
  for (const { name, layout, spread, want } of cases) {
    it(name, () => {
      const step = stepOf(loadedNodes(layout), {}, spread);
      assert.equal(step.kind === "move" ? step.taskId : step.kind, want);
    });
  }

  it("waits while an update runs, a task moves, or one is missing", () => {
    const nodes = loadedNodes({ counts: [4, 0] });
    const updating = { state: "UPDATING" as const };
    assert.equal(stepOf(nodes, { updateStatus: updating }).kind, "wait");
    const spec = aServiceSpec({ replicated: { replicas: 5 } });
    assert.equal(stepOf(nodes, { spec }).kind, "wait");
    const [first, second] = nodes;
    assert.ok(first && second);
    const moving = first.tasks.map((task, at) => aTask({ ...task, moving: at === 0 }));
    assert.equal(stepOf([{ ...first, tasks: moving }, second]).kind, "wait");
  });

  it("must be replicated and request it", () => {
    const auto = { labels: { "skep.rebalance": "auto" }, name: "web" };
    assert.ok(wantsRebalancing(aService({ spec: aServiceSpec({ annotations: auto }) })));
    assert.ok(wantsRebalancing(aService({ rebalancing: true })));
    assert.ok(!wantsRebalancing(aService()));
    assert.ok(
      !wantsRebalancing(aService({ rebalancing: true, spec: aServiceSpec({ global: {} }) })),
    );
  });

  it("moves one task at a time until it is even, and never has too few tasks", async () => {
    const order = fc.constantFrom("START_FIRST" as const, "STOP_FIRST" as const);
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 9 }),
        fc.integer({ min: 1, max: 3 }),
        order,
        fc.boolean(),
        (replicas, joining, order, isUpdated) => {
          const spec = { replicated: { replicas }, update: { order } };
          const cluster = new ToyCluster(spec, 2);
          cluster.settle();
          // Its tasks then have an older version of the service, but an equal specification.
          if (isUpdated) cluster.updateSpec(spec);
          for (let n = 0; n < joining; n += 1) cluster.setNode(aNode({ id: `new${n}` }));
          cluster.check = () => assert.ok(cluster.serving.length >= replicas);
          let moves = 0;
          for (;;) {
            const nodes = [...cluster.nodes.all()].map((node) => ({
              node,
              tasks: cluster.tasks.filter(({ nodeId }) => nodeId === node.id),
            }));
            const step = nextRebalanceStep(
              cluster.service,
              cluster.tasks,
              () => nodes,
              cluster.nowMs,
            );
            if (step.kind !== "move") {
              assert.equal(step.kind, "even");
              break;
            }
            moves += 1;
            assert.ok(moves <= replicas, "each task moves once at most");
            cluster.move(step.taskId);
            cluster.settle();
          }
          const counts = [...cluster.nodes.all()].map(
            ({ id }) =>
              cluster.tasks.filter(
                (task) =>
                  task.nodeId === id && shouldRun(task) && observedState(task) === "RUNNING",
              ).length,
          );
          assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `left at ${counts}`);
        },
      ),
      { numRuns: 20 },
    );
  });

  it("retries a failed replacement without pausing or rolling back", () => {
    for (const failureAction of ["PAUSE_UPDATE", "ROLLBACK_UPDATE"] as const) {
      const update = { failureAction };
      const cluster = new ToyCluster(specWith("v1", { replicated: { replicas: 4 }, update }), 1);
      cluster.settle();
      cluster.updateSpec(specWith("v1", { replicated: { replicas: 3 }, update }));
      cluster.settle();
      cluster.setNode(aNode({ id: "new" }));
      cluster.check = () => assert.equal(cluster.service.updateStatus, null);
      cluster.behaviours.set("v1", "fails");
      const [first] = cluster.serving;
      cluster.move(first?.id ?? "");
      cluster.settle(60_000);
      assert.equal(cluster.serving.length, 3);
      const failed = cluster.tasks.filter((task) => observedState(task) === "FAILED");
      assert.ok(failed.length > 1, "it is tried again");
      cluster.behaviours.clear();
      cluster.settle();
      assert.equal(cluster.serving.length, 3);
      assert.equal(cluster.serving.filter(({ nodeId }) => nodeId === "new").length, 1);
    }
  });
});
