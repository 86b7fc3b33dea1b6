import assert from "node:assert/strict";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import { taskItem } from "../../../../src/manager/dispatcher/assignments.ts";
import { changesOf } from "../../../../src/manager/orchestrator/apply-action.ts";
import { nodesOf } from "../../../../src/manager/orchestrator/node-list.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { isolationTimeoutMs } from "../../../../src/manager/orchestrator/unreachable/replacement-wait.ts";
import {
  isUnreachable,
  isUpOn,
  servesIfReachable,
  taskForClients,
} from "../../../../src/model/unreachable.ts";
import { evaluateService } from "../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const startMs = 1_700_000_000_000;
const down: NodeInput = { status: { state: "DOWN" } };
const unattended: NodeInput = { status: { state: "DOWN", hostAnswers: true } };
const drained: NodeInput = { spec: { availability: "DRAIN" } };
const marked: TaskInput = { desiredState: "SHUTDOWN", unreachable: {} };
const reported: TaskInput = { ...marked, unreachable: { isReported: true } };
const prepared: TaskInput = { desiredState: "READY", status: { state: "READY" } };
const pending: TaskInput = { desiredState: "READY", status: { state: "PENDING" }, nodeId: "" };
const job: ServiceSpecInput = { replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } };
const share: ServiceSpecInput = {
  task: { container: { mounts: [{ type: "VOLUME", source: "data", volume: { driver: "nfs" } }] } },
};
const newer = { spec: aTaskSpec({ container: { image: "web:2" } }), specVersion: { index: 2 } };
const updated: ServiceInput = {
  ...newer,
  spec: aServiceSpec({ task: newer.spec, update: { order: "START_FIRST" } }),
};

interface Given {
  readonly spec?: ServiceSpecInput;
  readonly service?: ServiceInput;
  /** The original's node. */
  readonly node?: NodeInput;
  readonly thirdNode?: NodeInput;
  readonly original?: TaskInput;
  readonly replacement?: TaskInput;
  readonly hasLostVolume?: true;
  readonly laterMs?: number;
}

describe("a task whose node the leader has lost", () => {
  const brokenPath: Given = {
    node: { description: { dataPaths: { broken: [{ nodeId: "node3" }] } } },
    original: { ...reported, networks: [{ networkId: "network1" }] },
    replacement: {},
  };
  const isolated: Given = { spec: job, node: down, thirdNode: down, replacement: prepared };
  // The result names the original first, and then the other tasks.
  const cases: Record<string, [Given, string]> = {
    "serves while its replacement has no node": [{ node: down }, "serving READY"],
    "is replaced at once": [{ node: unattended, replacement: prepared }, "serving RUNNING"],
    "leaves the rotation when its replacement runs": [
      { node: down, replacement: {} },
      "idle RUNNING",
    ],
    "serves again when its replacement fails": [
      {
        node: down,
        original: { ...marked, unreachable: { isReplaced: true } },
        replacement: { status: { state: "FAILED" } },
      },
      "serving SHUTDOWN READY",
    ],
    "is stopped for good if it had not started": [
      { node: down, original: { status: { state: "ASSIGNED" } } },
      "SHUTDOWN RUNNING",
    ],
    "is stopped for good by a shutdown": [
      { node: { ...down, description: { shuttingDown: true } } },
      "SHUTDOWN RUNNING",
    ],
    "waits for the report of its node": [{ original: marked, replacement: {} }, "idle RUNNING"],
    "holds back a replacement until then": [
      { original: marked, replacement: prepared },
      "serving READY",
    ],
    "does not wait for ever": [
      { original: marked, replacement: {}, laterMs: 30_000 },
      "SHUTDOWN RUNNING",
    ],
    "is adopted without a report if nothing else runs": [
      { original: marked, replacement: pending, laterMs: 30_000 },
      "RUNNING REMOVE",
    ],
    "takes its slot back": [{ original: reported, replacement: {} }, "RUNNING REMOVE"],
    "is adopted if it can run nowhere else": [
      { original: reported, replacement: pending },
      "RUNNING REMOVE",
    ],
    "is adopted without a restart policy": [
      { spec: { task: { restart: { condition: "RESTART_NONE" } } }, original: reported },
      "RUNNING",
    ],
    "needs a new report after a second loss": [
      { node: down, original: reported, replacement: {} },
      "idle RUNNING",
    ],
    "keeps its replacement while a data path is broken": [brokenPath, "serving RUNNING"],
    "does not wait for the path to a dead node": [
      { ...brokenPath, thirdNode: down },
      "RUNNING REMOVE",
    ],
    "is not adopted after its end": [
      { original: { ...reported, status: { state: "FAILED" } }, replacement: {} },
      "SHUTDOWN RUNNING",
    ],
    "is not adopted on a drained node": [
      { node: drained, original: reported, replacement: {} },
      "SHUTDOWN RUNNING",
    ],
    "is not adopted after a restore": [
      { hasLostVolume: true, original: reported, replacement: pending },
      "SHUTDOWN READY",
    ],
    "is not adopted into a stopped service": [
      { service: { stopped: true }, original: reported },
      "SHUTDOWN",
    ],
    "gives way to a newer spec": [
      { service: updated, original: reported, replacement: newer },
      "SHUTDOWN RUNNING",
    ],
    "serves until the newer spec runs": [
      {
        service: updated,
        original: reported,
        replacement: { ...newer, status: { state: "STARTING" } },
      },
      "RUNNING RUNNING",
    ],
    "goes on as a job while its host answers": [{ spec: job, node: unattended }, "COMPLETE"],
    "is replaced as a job after a drain": [
      { spec: job, node: { ...unattended, ...drained }, replacement: prepared },
      "serving COMPLETE",
    ],
    "is replaced as a job on a dead host": [
      { spec: job, node: down, replacement: prepared },
      "serving COMPLETE",
    ],
    "is not run twice by a leader that has lost all nodes": [isolated, "serving READY"],
    "is run again by such a leader in the end": [
      { ...isolated, laterMs: isolationTimeoutMs },
      "serving COMPLETE",
    ],
    "counts if it has completed meanwhile": [
      { spec: job, original: { ...marked, status: { state: "COMPLETE" } }, replacement: pending },
      "COMPLETE REMOVE",
    ],
    "stops if its replacement has completed": [
      { spec: job, original: reported, replacement: { status: { state: "COMPLETE" } } },
      "SHUTDOWN COMPLETE",
    ],
    "stays the only writer of a share while its host answers": [
      { spec: share, node: unattended, replacement: prepared },
      "serving READY",
    ],
    "leaves a share to the later writer": [
      { spec: share, original: reported, replacement: {} },
      "SHUTDOWN RUNNING",
    ],
  };
  for (const [name, [given, want]] of Object.entries(cases)) {
    it(name, async () => assert.equal((await settle(given)).map(wordFor).join(" "), want));
  }

  it("is never told to stop while it may be adopted", () => {
    assert.deepEqual(
      taskItem(aTask(marked), false).task,
      aTask({ ...marked, desiredState: "RUNNING" }),
    );
    assert.equal(
      taskItem(aTask({ ...marked, desiredState: "REMOVE" }), false).task?.desiredState,
      "REMOVE",
    );
  });

  it("lets a deploy go on only while its host answers and its spec is current", () => {
    const readyWith = (node: NodeInput, service: ServiceInput = {}) => {
      const { seed, store } = createMemoryStore();
      seed("node", aNode(node));
      seed("task", aTask(marked));
      return evaluateService(store.view(), aService(service), startMs).ready;
    };
    assert.deepEqual(
      [readyWith(unattended), readyWith(down), readyWith(unattended, updated)],
      [1, 0, 0],
    );
  });

  it("is shown as running only while it serves and its host answers", () => {
    const shown = (node: NodeInput, task: TaskInput) => [
      isUpOn(aNode(node), aTask(task)),
      taskForClients({ get: () => aNode(node) }, aTask(task)).desiredState,
    ];
    assert.deepEqual(shown(unattended, marked), [true, "RUNNING"]);
    assert.deepEqual(shown(down, marked), [false, "SHUTDOWN"]);
    assert.deepEqual(shown(unattended, { ...marked, unreachable: { isReplaced: true } }), [
      false,
      "SHUTDOWN",
    ]);
  });
});

/** Reconciles until nothing changes, and returns the tasks in the order of their creation. */
async function settle(given: Given): Promise<Task[]> {
  const memory = createMemoryStore();
  const spec = aServiceSpec(given.spec);
  const common: TaskInput = {
    spec: spec.task,
    ...(spec.replicatedJob && { desiredState: "COMPLETE", jobIteration: {} }),
  };
  for (const node of [given.node, { id: "node2" }, { id: "node3", ...given.thirdNode }])
    memory.seed("node", aNode(node));
  memory.seed("service", aService({ spec, ...given.service }));
  memory.seed("task", aTask({ ...common, ...given.original }));
  if (given.replacement)
    memory.seed("task", aTask({ ...common, id: "task2", nodeId: "node2", ...given.replacement }));
  const nowMs = startMs + (given.laterMs ?? 0);
  for (let round = 0; round < 6; round += 1) {
    const view = memory.store.view();
    const tasks = view.tasksOfService("service1");
    const nodes = { ...nodesOf(view), hasLostVolume: () => given.hasLostVolume === true };
    const context = { nowMs, newId: () => `task${3 + round}` };
    const changes = changesOf(
      reconcileService(view.get("service", "service1"), tasks, nodes, context),
      nowMs,
    );
    if (changes.length === 0) return tasks.toSorted((a, b) => a.id.localeCompare(b.id));
    await memory.store.batch(changes);
  }
  assert.fail("the decisions do not come to rest");
}

function wordFor(task: Task): string {
  if (!isUnreachable(task)) return task.desiredState;
  return servesIfReachable(task) ? "serving" : "idle";
}
