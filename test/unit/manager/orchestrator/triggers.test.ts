import { routesLabel } from "../../../../src/api/syntax/service-labels.ts";
import type { Node, NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { Service, ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { nodesOf } from "../../../../src/manager/orchestrator/node-list.ts";
import { planReap } from "../../../../src/manager/orchestrator/reaper.ts";
import { reaperReconciler } from "../../../../src/manager/orchestrator/reaper-reconciler.ts";
import { rebalanceReconciler } from "../../../../src/manager/orchestrator/rebalance-reconciler.ts";
import { serviceReconciler } from "../../../../src/manager/orchestrator/service-reconciler.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import {
  aHost,
  aNamedService,
  down,
  type State,
  stateWith,
} from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import { decided } from "../reconciler-steps.ts";

const uneven = (given: ServiceInput = {}) =>
  aService({ spec: aServiceSpec({ replicated: { replicas: 2 } }), rebalancing: true, ...given });
const pair = (second: TaskInput = {}) => [aTask(), aTask({ id: "task2", slot: 2, ...second })];
const ofTask: StoreEvent = { table: "task", kind: "update", object: aTask() };

table(
  "of two tasks on one of two nodes, rebalancing moves",
  (given: State) =>
    [
      ...decided(rebalanceReconciler, "service1", {
        node: [aHost(1), aHost(2)],
        service: [uneven()],
        task: pair(),
        ...given,
      }).all("task"),
    ]
      .filter(({ moving }) => moving)
      .map(({ id }) => id),
  {
    "the later slot": [{}, ["task2"]],
    "the same beside a task that has ended": [
      { task: [...pair(), aTask({ id: "ended", status: { state: "FAILED" } })] },
      ["task2"],
    ],
    "none unless it was asked for": [{ service: [uneven({ rebalancing: false })] }, []],
    "none of a removed service": [{ service: [] }, []],
    "none in a paused update": [
      { service: [uneven({ updateStatus: { state: "UPDATE_PAUSED" } })] },
      [],
    ],
    "none in a rollback": [
      { service: [uneven({ updateStatus: { state: "ROLLBACK_STARTED" } })] },
      [],
    ],
    "none while one is starting": [{ task: pair({ status: { state: "STARTING" } }) }, []],
  },
);

table(
  "the change of a task continues rebalancing",
  (service: Service) => [...rebalanceReconciler.keysOf(ofTask, stateWith({ service: [service] }))],
  { "that is under way": [uneven(), ["service1"]], "and begins none": [aService(), []] },
);

const standalone = aTask({ id: "attachment", serviceId: "", spec: { attachment: {} } });
const state = { service: [aNamedService("service1", { global: {} })], task: [standalone] };
const ofNode = (given: NodeInput): StoreEvent => ({
  table: "node",
  kind: "update",
  previous: aNode(down),
  object: aNode({ ...down, ...given }),
});

table(
  "a global service is reconciled",
  (event: StoreEvent) => [...serviceReconciler().keysOf(event, stateWith(state))],
  {
    "when a node changes its role": [ofNode({ role: "MANAGER" }), ["service1"]],
    "when the host of a lost node answers": [
      ofNode({ status: { state: "DOWN", hostAnswers: true } }),
      ["service1"],
    ],
    "not for a node's message": [ofNode({ status: { state: "DOWN", message: "late" } }), []],
    "not for a standalone container": [{ ...ofTask, object: standalone }, []],
  },
);

table(
  "a new leader reconciles",
  (given: State) => [...serviceReconciler().allKeys(stateWith(given))],
  {
    "services, but no standalone containers": [state, ["service1"]],
    "the tasks of a service that is gone": [{ task: [aTask()] }, ["service1"]],
  },
);

table(
  "after the change of a task the reaper looks at",
  (service: Service) => [...reaperReconciler.keysOf(ofTask, stateWith({ service: [service] }))],
  {
    "its slot": [aService(), ["service1/1"]],
    "all slots if a drain keeps the last task": [
      aNamedService("service1", {
        annotations: { labels: { [routesLabel]: "shop.test:80" } },
        update: { order: "STOP_FIRST" },
      }),
      ["service1"],
    ],
  },
);

table(
  "the attempts of a global service that the reaper removes",
  (node: Node[]) => {
    const spec = aTaskSpec({ restart: { maxAttempts: 3 } });
    return planReap(
      aNamedService("web", { global: {}, task: spec }),
      [aTask({ spec, desiredState: "SHUTDOWN", status: { state: "FAILED" } })],
      nodesOf(stateWith({ node })),
      { limit: 0 },
    );
  },
  {
    "are none while they count": [[aNode()], []],
    "are all once the node is removed": [[], [{ kind: "removeTask", taskId: "task1" }]],
  },
);
