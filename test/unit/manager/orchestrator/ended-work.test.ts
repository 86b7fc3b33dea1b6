import { routesLabel } from "../../../../src/api/syntax/service-labels.ts";
import { must } from "../../../../src/base/assert.ts";
import type { JobStatusInput } from "../../../../src/gen/skep/JobStatus.ts";
import type { Service, ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { TaskSpec } from "../../../../src/gen/skep/TaskSpec.ts";
import { jobScheduleReconciler } from "../../../../src/manager/orchestrator/job-schedule-reconciler.ts";
import { jobTimeoutReconciler } from "../../../../src/manager/orchestrator/job-timeout-reconciler.ts";
import { reconcileGlobal } from "../../../../src/manager/orchestrator/modes/global.ts";
import { withJobFailure } from "../../../../src/manager/orchestrator/modes/job-failure.ts";
import { nodesOf } from "../../../../src/manager/orchestrator/node-list.ts";
import { planReap } from "../../../../src/manager/orchestrator/reaper.ts";
import { reaperReconciler } from "../../../../src/manager/orchestrator/reaper-reconciler.ts";
import { isDecidedBySlot } from "../../../../src/manager/orchestrator/reconcile-slot.ts";
import { numberedSlot, slotsOf } from "../../../../src/manager/orchestrator/slots.ts";
import { progressOf } from "../../../../src/manager/orchestrator/updates/update-progress.ts";
import type { Reconciler } from "../../../../src/store/reconcile-loop.ts";
import { aNode, aService, aTask, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aNamedService, stateWith } from "../../../support/fakes/states.ts";
import { having, table } from "../../../support/tables.ts";

const context = { nowMs: 1_700_000_000_000, newId: () => "new" };
const nodes = nodesOf(stateWith({ node: [aNode()] }));
const once = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
const slotOf = (service: Service, tasks: Task[]) =>
  must(slotsOf(service, tasks, nodes, numberedSlot)[0], "the slot");

table(
  "the attachment of a container",
  (state: Task["desiredState"]) =>
    reaperReconciler.reconcile(
      stateWith({ task: [aTask({ serviceId: "", spec: { attachment: {} }, status: { state } })] }),
      "",
      context,
    ),
  {
    "is removed once it has ended": ["SHUTDOWN", having({ changes: { length: 1 } })],
    "stays while it runs": ["RUNNING", having({ changes: [], wakeAtMs: undefined })],
  },
);

table(
  "a job that is gone",
  (reconciler: Reconciler) => reconciler.reconcile(stateWith(), "service1", context).changes,
  {
    "is not started": [jobScheduleReconciler, []],
    "does not time out": [jobTimeoutReconciler, []],
  },
);

table(
  "a global job shows as failed",
  ([state, jobStatus = {}]: [Task["desiredState"], JobStatusInput?]) => {
    const service = aNamedService(
      "service1",
      { globalJob: {}, task: once },
      { jobStatus: { jobIteration: {}, ...jobStatus } },
    );
    return withJobFailure(
      service,
      stateWith({
        node: [aNode()],
        task: [
          aTask({ spec: once, jobIteration: {}, desiredState: "SHUTDOWN", status: { state } }),
        ],
      }),
    ).updateStatus?.state;
  },
  {
    "when a task has failed for good": [["FAILED"], "UPDATE_PAUSED"],
    "not if it was changed since": [["FAILED", { startedAs: {} }], undefined],
    "not for a lost node": [["ORPHANED"], undefined],
  },
);

const routed = aNamedService("web", {
  annotations: { labels: { [routesLabel]: "shop.test:80" } },
  update: { order: "STOP_FIRST" },
});

table("slots are reconciled one by one", isDecidedBySlot, {
  "in a plain service": [aService(), true],
  "not where a drain keeps the last task": [routed, false],
});

table(
  "a task that completes during its update",
  (service: Service) =>
    progressOf(
      service,
      slotOf(service, [
        aTask({
          spec: once,
          serviceAnnotations: service.spec?.annotations ?? null,
          status: { state: "COMPLETE" },
        }),
      ]),
      5000,
    ).failure?.taskId,
  {
    "has done its work": [aService(), undefined],
    "has failed if it should serve routes": [routed, "task1"],
  },
);

table(
  "the start of a service brings back a completed task",
  (spec: TaskSpec) =>
    !slotOf(aNamedService("web", { task: spec }, { startedAt: { seconds: 2e9 } }), [
      aTask({ spec, status: { state: "COMPLETE" } }),
    ]).finished,
  { "that is always restarted": [aTaskSpec(), true], "not one that runs once": [once, false] },
);

table(
  "the task of a global service that no node matches",
  ([isOwn, index]: [boolean, number]) => {
    const task = aTaskSpec({ placement: { constraints: ["node.id==none"] } });
    const service = aNamedService(
      "web",
      { global: {}, task },
      { specVersion: { index: 2 }, updateStatus: { state: "UPDATE_COMPLETED" } },
    );
    const node = aNode({ meta: { version: { index } } });
    return reconcileGlobal(
      service,
      [aTask({ slot: 0, spec: isOwn ? task : aTaskSpec() })],
      { get: () => node, all: () => [node] },
      context,
    ).some((action) => action.kind === "setDesired" && action.desired === "SHUTDOWN");
  },
  {
    "is not stopped if an update is the cause": [[false, 1], false],
    "is stopped if its node has changed since": [[false, 3], true],
    "is stopped if its own constraints fail": [[true, 1], true],
  },
);
const fault = { state: "REJECTED", reason: { kind: "node-fault" } } as const;

table(
  "among faults of nodes, the reaper keeps a real failure",
  ([limit, given]: [number, ServiceInput]) => {
    const history = [fault, { state: "FAILED" } as const, fault].map((status, n) =>
      aTask({ id: `ended${n}`, desiredState: "SHUTDOWN", status }),
    );
    return !planReap(aService(given), [...history, aTask()], nodes, { limit }).some(
      (action) => action.kind === "removeTask" && action.taskId === "ended1",
    );
  },
  {
    "that they would push out of the history": [[1, {}], true],
    "that decides an update": [[0, { updateStatus: { state: "UPDATING" } }], true],
    "not without a history": [[0, {}], false],
  },
);
