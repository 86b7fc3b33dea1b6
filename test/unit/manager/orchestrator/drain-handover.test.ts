import assert from "node:assert/strict";
import type { MountInput } from "../../../../src/gen/skep/Mount.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { PathKind } from "../../../../src/gen/skep/PathKind.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";

interface Given {
  readonly spec?: ServiceSpecInput;
  readonly node?: NodeInput;
  readonly service?: ServiceInput;
  readonly task?: TaskInput;
  readonly next?: TaskInput;
  /** How many earlier replacements were rejected for faults of their nodes. */
  readonly faults?: number;
}

const nodeFault = { state: "REJECTED", reason: { kind: "node-fault" } } as const;
const mounting = (mount: MountInput = {}): ServiceSpecInput => ({
  task: { container: { mounts: [{ type: "VOLUME", source: "data", target: "/data", ...mount }] } },
});
const binding = mounting({ type: "BIND", source: "/srv/data" });
const withPath = (kind: PathKind): NodeInput => ({
  description: { volumes: { hostPaths: { answers: [{ path: "/srv/data", kind }] } } },
});
const stopBlocked: NodeInput = {
  spec: { availability: "DRAIN", annotations: { labels: { "skep.drain": "stop-blocked" } } },
};

describe("the only task of a start-first service, on a drained node", () => {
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
    {
      name: "stops if that needs its address in a full subnet",
      given: {
        task: { networks: [{ addresses: ["10.0.0.3/29"] }] },
        next: {
          nodeId: "",
          status: {
            state: "NEW",
            err: "full",
            reason: { kind: "allocation", fullSubnets: ["10.0.0.0/29"] },
          },
        },
      },
      want: ["task1 SHUTDOWN"],
    },
    ...Object.entries<Given>({
      "with a plugin's volume": {
        spec: mounting({ volume: { driver: "nfs" } }),
      },
      "if each node has its own volume": { spec: mounting() },
      "if it mounts a socket": { spec: binding, node: withPath("PATH_SYSTEM") },
      "without data, with --stop-blocked": { node: stopBlocked },
      "after a failed update was rolled back": {
        service: { specVersion: { index: 30 } },
        next: { specVersion: { index: 20 }, desiredState: "SHUTDOWN", status: { state: "FAILED" } },
      },
    }).map(([when, given]) => ({
      name: `gets a replacement first ${when}`,
      given,
      want: ["create RUNNING"],
    })),
    ...Object.entries<Given>({
      "with stop-first": { spec: { update: { order: "STOP_FIRST" } } },
      "if it is a database": {
        spec: mounting({ target: "/var/lib/mysql", volume: { driver: "nfs" } }),
      },
      "if it writes a local volume, with --stop-blocked": { spec: mounting(), node: stopBlocked },
      "if it writes a local path, with --stop-blocked": {
        spec: binding,
        node: { ...withPath("PATH_LOCAL"), ...stopBlocked },
      },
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
        update: { order: "START_FIRST", parallelism: 1 },
        ...given.spec,
      });
      const nodes = [
        aNode({ spec: { availability: "DRAIN" }, ...given.node }),
        aNode({ id: "node2" }),
      ];
      const tasks = [
        aTask({ spec: spec.task, ...given.task }),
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
        aService({ spec, ...given.service }),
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
