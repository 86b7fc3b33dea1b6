import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import { nodesOf } from "../../../../src/manager/orchestrator/node-list.ts";
import { originAfter } from "../../../../src/manager/orchestrator/origin.ts";
import { planFailbacks } from "../../../../src/manager/orchestrator/recovery/failback.ts";
import { planPreemption } from "../../../../src/manager/orchestrator/recovery/preemption.ts";
import { shouldRun } from "../../../../src/manager/orchestrator/task-queries.ts";
import { aNode, aService, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  down,
  type State,
  stateWith,
} from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import { ended, inWords, old, seen, unplaced } from "./slot-scenes.ts";

// Nodes have 8 GiB. Times are in seconds, and now it is 100.
const nowMs = 100_000;
const restarted = { restartedAtMs: 50_000 };
const nodes = (first: NodeInput, second: NodeInput) => [
  aNode(first),
  aNode({ id: "node2", ...second }),
];
const reserving = (gib: number, constraints: string[] = []) => ({
  spec: aTaskSpec({
    resources: { reservations: { memoryBytes: gib * 2 ** 30 } },
    placement: { constraints },
  }),
});
/** It runs on node1, and its slot was on node2. */
const displaced: TaskInput = { ...seen("RUNNING", 60), origin: { nodeId: "node2" } };
const reconnected = {
  origin: { nodeId: "node2", phase: "ORIGIN_RECONNECTED", sinceMs: 60_000 },
} as const;
const leaving = { origin: { nodeId: "node2", phase: "ORIGIN_LEAVING" }, moving: true } as const;
const failingBack = { origin: { nodeId: "node2", phase: "ORIGIN_FAILBACK" } } as const;

table(
  "the origin of a slot's next task",
  ([node, ...tasks]: [NodeInput, ...TaskInput[]]) => {
    const context = { nodes: nodesOf(stateWith({ node: nodes(node, {}) })), nowMs };
    const origin = originAfter(
      aService(),
      tasks.map((task) => old(1, task)),
      context,
    );
    return origin && `${origin.nodeId} ${origin.phase}`;
  },
  {
    "is a node that is down": [[down, {}], "node1 ORIGIN_FAILOVER"],
    "is one that shuts down": [
      [{ description: { shuttingDown: true } }, {}],
      "node1 ORIGIN_FAILOVER",
    ],
    "is one that has stopped it before a restart": [
      [restarted, seen("SHUTDOWN", 51, 1)],
      "node1 ORIGIN_FAILOVER",
    ],
    "is not set by a crash": [[restarted, seen("FAILED", 70, 60)], undefined],
    "outlasts a second failover": [[down, displaced], "node2 ORIGIN_FAILOVER"],
    "outlasts an update": [[{}, displaced], "node2 ORIGIN_INHERITED"],
    "outlasts a crash": [[{}, { ...displaced, ...seen("FAILED") }], "node2 ORIGIN_INHERITED"],
    "expires in a crash loop": [
      [{}, { ...seen("FAILED"), origin: { phase: "ORIGIN_INHERITED", sinceMs: -600_000 } }],
      undefined,
    ],
    "is the target of a failback": [[{}, leaving], "node2 ORIGIN_FAILBACK"],
    "ends if that fails": [[{}, leaving, { ...failingBack, ...ended("FAILED") }], undefined],
    "ends with a rebalance after a failback": [[{}, { ...failingBack, moving: true }], undefined],
    "ends with a rebalance": [[{}, { ...displaced, moving: true }], undefined],
  },
);

const startsFirst = aServiceSpec({ update: { order: "START_FIRST" } });
/** Fills node2, its slot was on node1, and another replica of its service runs. */
const swapped = (given: TaskInput = {}) => [
  old(5, displaced, reserving(5), {
    ...{ serviceId: "db", nodeId: "node2", origin: { nodeId: "node1" } },
    ...given,
  }),
  old(6, { serviceId: "db", nodeId: "node2" }),
];
const swapping = (...task: Task[]) => ({
  service: [aService({ spec: startsFirst }), aNamedService("db")],
  task,
});
const large = old(1, displaced, reserving(5));
const successor = (given: TaskInput) =>
  old(1, failingBack, { id: "successor", nodeId: "node2" }, given);
const [moves, stays, waits] = ["setOrigin old1", "wake at 660", "wake at 102"];

table(
  "a displaced task",
  (given: State) => {
    const view = stateWith({
      service: [aService({ spec: startsFirst })],
      node: nodes(restarted, restarted),
      task: [old(1, displaced)],
      ...given,
    });
    const tasks = [...view.all("task")].filter((task) => task.origin && shouldRun(task));
    return inWords(
      planFailbacks(
        view,
        tasks.sort((a, b) => a.slot - b.slot),
        nowMs,
      ),
    );
  },
  {
    "returns after a cold start": [{}, moves],
    "stays after the restart of one host": [{ node: nodes({}, restarted) }, stays],
    "stays while its origin is down": [
      { node: nodes(restarted, { ...restarted, ...down }) },
      stays,
    ],
    "returns before the next replica does": [
      { task: [old(1, displaced), old(2, displaced)] },
      `${moves}, ${stays}`,
    ],
    "does not spoil the spread": [
      { task: [old(1, displaced), old(2, { nodeId: "node2" })] },
      stays,
    ],
    "restores the spread after a partition": [
      { node: nodes({}, {}), task: [old(1, reconnected), old(2)] },
      moves,
    ],
    "stays after a partition if it is alone": [
      { node: nodes({}, {}), task: [old(1, reconnected)] },
      stays,
    ],
    "stops first as a single stop-first replica": [
      { service: [aService()] },
      `${moves}, interrupt old1`,
    ],
    "waits for its successor": [{ task: [old(1, leaving), successor(seen("STARTING"))] }, ""],
    "stays if that fails": [
      { task: [old(1, leaving), successor(ended("FAILED"))] },
      "setOrigin old1, REMOVE successor",
    ],
    "stays if that misses the origin": [
      { task: [old(1, leaving), successor({ ...seen("ASSIGNED"), nodeId: "node1" })] },
      "setOrigin old1, REMOVE successor",
    ],
    "waits for an update": [
      { service: [aService({ updateStatus: { state: "UPDATING" } })] },
      waits,
    ],
    "returns after a change that has replaced no task": [
      { service: [aService({ spec: startsFirst, specVersion: { index: 2 } })] },
      moves,
    ],
    "keeps its anonymous volume": [
      { task: [old(1, displaced, { spec: aTaskSpecMounting("") })] },
      waits,
    ],
    "waits for room": [
      {
        task: [
          old(1, displaced, reserving(5)),
          old(2, reserving(5), { serviceId: "db", nodeId: "node2" }),
        ],
      },
      waits,
    ],
    "keeps its origin if another task takes the room first": [
      swapping(old(1, reserving(5), leaving), successor(unplaced), ...swapped({ origin: null })),
      "setOrigin old1, REMOVE successor, setOrigin old1",
    ],
    "does not try again if the scheduler refuses what seems to fit": [
      { task: [old(1, seen("RUNNING", 60), leaving), successor(unplaced)] },
      "setOrigin old1, REMOVE successor",
    ],
    "swaps with a task that waits for its room": [
      swapping(large, old(2), ...swapped()),
      `${moves}, ${waits}`,
    ],
    "does not swap after a partition": [
      {
        ...swapping(
          old(1, reserving(5), reconnected),
          old(2),
          old(3),
          ...swapped({ origin: { ...reconnected.origin, nodeId: "node1" } }),
        ),
        node: nodes({}, {}),
      },
      `${waits}, ${waits}`,
    ],
    "does not swap as the only running replica": [
      swapping(large, ...swapped()),
      `${waits}, ${waits}`,
    ],
    "does not swap with the only running replica": [
      swapping(large, old(2), ...swapped().slice(0, 1)),
      `${waits}, ${waits}`,
    ],
    "does not swap with a task that would not fit in its place": [
      swapping(large, old(2, reserving(2)), ...swapped(reserving(7))),
      `${waits}, ${waits}`,
    ],
    "waits after a failure on its origin": [
      {
        task: [
          old(1, displaced),
          old(1, displaced, ended("FAILED"), { id: "failed", nodeId: "node2" }),
        ],
      },
      waits,
    ],
  },
);

const bound = reserving(4, ["node.id==node1"]);
const alsoBound = reserving(5, ["node.id==node1"]);
const intruder = (slot: number, gib: number, given: TaskInput = {}) =>
  old(slot, displaced, reserving(gib), given);
const returning = { ...reserving(4), origin: { nodeId: "node1" } };

table(
  "a task that has lost its room",
  (given: { others: TaskInput[]; task?: TaskInput; last?: TaskInput; origin?: NodeInput }) => {
    const own = { serviceId: "db", ...bound, ...given.task };
    const task = old(1, own, unplaced, { id: "waiting" });
    const view = stateWith({
      service: [aService({ spec: startsFirst }), aNamedService("db")],
      node: nodes({}, given.origin ?? down),
      task: [
        old(1, own, ended("FAILED", 50, 1), { id: "last", ...given.last }),
        task,
        ...given.others,
      ],
    });
    const plan = planPreemption(view, task, nowMs);
    return plan && [inWords(plan.actions), plan.claim?.nodeId];
  },
  {
    "preempts as few tasks as it must": [
      { others: [intruder(1, 3), intruder(2, 3)] },
      ["interrupt old2", "node1"],
    ],
    "prefers those that have not started": [
      { others: [intruder(1, 3, seen("READY")), intruder(2, 3)] },
      ["interrupt old1", "node1"],
    ],
    "preempts one that came after its crash": [
      { others: [intruder(1, 5, { origin: null })] },
      ["interrupt old1", "node1"],
    ],
    "spares one that was there before": [{ others: [old(1, reserving(5))] }, undefined],
    "preempts a bound one that is new there": [
      { others: [intruder(1, 5, alsoBound)] },
      ["interrupt old1", "node1"],
    ],
    "spares a bound one that ran there too": [
      { others: [intruder(1, 5, alsoBound), old(1, ended("FAILED", 50, 1), { id: "former" })] },
      undefined,
    ],
    "does not take turns with a bound one": [
      { others: [intruder(1, 5, alsoBound)], last: { moving: true } },
      undefined,
    ],
    "has no claim after a rejection": [
      { others: [intruder(1, 5)], last: ended("REJECTED", 50) },
      undefined,
    ],
    "spares a job": [{ others: [intruder(1, 5, { jobIteration: {} })] }, undefined],
    "lets one move first that can": [
      { others: [intruder(1, 5)], origin: {} },
      ["setOrigin old1", undefined],
    ],
    "has no claim to more than it had": [
      { others: [intruder(1, 5)], last: reserving(1, ["node.id==node1"]) },
      undefined,
    ],
    "has none in a new slot": [{ others: [intruder(1, 5)], last: { slot: 2 } }, undefined],
    "spares a running task if it is not bound itself": [
      { others: [intruder(1, 5)], task: returning },
      undefined,
    ],
    "then preempts a newcomer that fits elsewhere": [
      { others: [intruder(1, 5, { origin: null })], task: returning, origin: {} },
      ["interrupt old1", "node1"],
    ],
    "then spares a newcomer that fits nowhere else": [
      { others: [intruder(1, 5, { origin: null })], task: returning },
      undefined,
    ],
    "then preempts one that has not started": [
      { others: [intruder(1, 5, seen("READY"))], task: returning },
      ["interrupt old1", "node1"],
    ],
  },
);

table(
  "the successor of a running task that moves back to a full node",
  ([given, others]: [TaskInput, Task[]]) => {
    const task = successor({ ...reserving(5), ...unplaced });
    const view = stateWith({
      ...swapping(old(1, reserving(5), given), old(2), task, ...others),
      node: nodes(restarted, restarted),
    });
    const plan = planPreemption(view, task, nowMs);
    return plan && [inWords(plan.actions), plan.claim?.nodeId];
  },
  {
    "preempts a task that waits for the room of its predecessor": [
      [leaving, swapped()],
      ["interrupt old5", "node2"],
    ],
    "spares one that belongs there": [[leaving, swapped({ origin: null })], undefined],
    "spares the only running replica": [[leaving, swapped().slice(0, 1)], undefined],
    "does not preempt in an update": [[displaced, swapped()], undefined],
  },
);
