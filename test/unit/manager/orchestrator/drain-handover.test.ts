import assert from "node:assert/strict";
import { nodeFaultMessage } from "../../../../src/api/syntax/node-fault-message.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";

interface Given {
  readonly spec?: ServiceSpecInput;
  readonly node?: NodeInput;
  readonly next?: TaskInput;
  /** How many earlier replacements were rejected for faults of their nodes. */
  readonly faults?: number;
}

const nodeFault = { state: "REJECTED", message: nodeFaultMessage } as const;

describe("the only task of a service behind a proxy, on a drained node", () => {
  const cases: { name: string; given: Given; want: string[] }[] = [
    { name: "gets a replacement first", given: {}, want: ["create RUNNING"] },
    {
      name: "gets one first if it has a route and no order",
      given: {
        spec: {
          annotations: { name: "web", labels: { "skep.routes": "a.test:80" } },
          update: null,
        },
      },
      want: ["create RUNNING"],
    },
    {
      name: "runs on while that starts",
      given: { next: { status: { state: "STARTING" } } },
      want: [],
    },
    { name: "stops once that runs", given: { next: {} }, want: ["task1 SHUTDOWN"] },
    {
      name: "stops if that fits nowhere",
      given: { next: { nodeId: "", status: { state: "PENDING", err: "no suitable node" } } },
      want: ["task1 SHUTDOWN"],
    },
    {
      name: "stops if that has failed",
      given: { next: { status: { state: "FAILED" } } },
      want: ["task1 SHUTDOWN", "task2 SHUTDOWN", "create READY"],
    },
    {
      name: "runs on and gets another if a node has rejected that for its own fault",
      given: { next: { status: nodeFault } },
      want: ["task2 SHUTDOWN", "create RUNNING"],
    },
    {
      name: "runs on while that starts after four such rejections",
      given: { faults: 4, next: { status: { state: "STARTING" } } },
      want: [],
    },
    {
      name: "stops after the fifth",
      given: { faults: 4, next: { status: nodeFault } },
      want: ["task1 SHUTDOWN", "task2 SHUTDOWN", "create READY"],
    },
    ...Object.entries<Given>({
      "with stop-first": { spec: { update: { order: "STOP_FIRST" } } },
      "without a stop delay": { spec: { annotations: { name: "web" } } },
      "if the node is down": { node: { status: { state: "DOWN" } } },
    }).map(([when, given]) => ({
      name: `stops at once ${when}`,
      given,
      want: ["task1 SHUTDOWN", "create READY"],
    })),
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const spec = aServiceSpec({
        annotations: { name: "web", labels: { "traefik.enable": "true" } },
        update: { order: "START_FIRST", parallelism: 1 },
        ...given.spec,
      });
      const nodes = [
        aNode({ spec: { availability: "DRAIN" }, ...given.node }),
        aNode({ id: "node2" }),
      ];
      const tasks = [
        aTask(),
        ...Array.from({ length: given.faults ?? 0 }, (_, index) =>
          aTask({
            id: `task1${index}`,
            nodeId: "node2",
            desiredState: "SHUTDOWN",
            status: nodeFault,
          }),
        ),
        ...(given.next ? [aTask({ id: "task2", nodeId: "node2", ...given.next })] : []),
      ];
      const actions = reconcileService(
        aService({ spec }),
        tasks,
        { get: (id) => nodes.find((node) => node.id === id), all: () => nodes },
        { nowMs: 1_800_000_000_000, newId: () => "new" },
      );
      const described = actions.flatMap((action) => {
        if (action.kind === "createTask") return `create ${action.task.desiredState}`;
        if (action.kind === "setUnreachable") return `${action.taskId} SHUTDOWN`;
        return action.kind === "setDesired" ? `${action.taskId} ${action.desired}` : [];
      });
      assert.deepEqual(described, want);
    });
  }
});

describe("a drain of all tasks of a stop-first service behind a proxy", () => {
  const elsewhere = (status: TaskInput["status"]): TaskInput[] => [
    { id: "task2", slot: 2, desiredState: "SHUTDOWN" },
    { id: "task3", slot: 2, nodeId: "node2", ...(status && { status }) },
  ];
  const cases: { name: string; others: TaskInput[]; want: string[] }[] = [
    { name: "stops all but one", others: [{ id: "task2", slot: 2 }], want: ["task2"] },
    { name: "keeps that while another starts", others: elsewhere({ state: "STARTING" }), want: [] },
    { name: "stops it once another runs", others: elsewhere(undefined), want: ["task1"] },
    {
      name: "stops it if the other fits nowhere",
      others: [
        { id: "task3", slot: 2, nodeId: "", status: { state: "PENDING", err: "no suitable node" } },
      ],
      want: ["task1"],
    },
    {
      name: "stops it if the other has failed",
      others: elsewhere({ state: "FAILED" }),
      want: ["task1", "task3"],
    },
  ];
  for (const { name, others, want } of cases) {
    it(name, () => {
      const spec = aServiceSpec({
        annotations: { name: "web", labels: { "traefik.enable": "true" } },
        replicated: { replicas: 2 },
      });
      const nodes = [aNode({ spec: { availability: "DRAIN" } }), aNode({ id: "node2" })];
      const actions = reconcileService(
        aService({ spec }),
        [aTask(), ...others.map((task) => aTask(task))],
        { get: (id) => nodes.find((node) => node.id === id), all: () => nodes },
        { nowMs: 1_800_000_000_000, newId: () => "new" },
      );
      const stopped = actions.flatMap((action) =>
        action.kind === "setDesired" && action.desired === "SHUTDOWN" ? action.taskId : [],
      );
      assert.deepEqual(stopped, want);
    });
  }
});
