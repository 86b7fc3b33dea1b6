import type { Failure } from "../../../../src/gen/skep/Failure.ts";
import type { HostUsage } from "../../../../src/gen/skep/HostUsage.ts";
import type { ResourcesInput } from "../../../../src/gen/skep/Resources.ts";
import type { Service } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import type { Traffic } from "../../../../src/gen/skep/Traffic.ts";
import type { Usage } from "../../../../src/gen/skep/Usage.ts";
import {
  failureOf,
  withFailure,
} from "../../../../src/platform/manager/failures/failure-records.ts";
import { currentKills } from "../../../../src/platform/manager/monitoring/metrics/current-kills.ts";
import {
  causesRestart,
  Restarts,
} from "../../../../src/platform/manager/monitoring/metrics/restarts.ts";
import { boundsReconciler } from "../../../../src/platform/manager/monitoring/metrics/routes/bounds-reconciler.ts";
import {
  type Scope,
  type TallySource,
  type Totals,
  tally,
} from "../../../../src/platform/manager/monitoring/metrics/tally.ts";
import type { StoreView } from "../../../../src/store/store-view.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "../problems/tasks.ts";

const limited = (slot: number, limits: ResourcesInput) =>
  aTask({ id: `task${slot}`, slot, spec: { resources: { limits } } });
const site = aRoutedService("web", "a.test:80", { id: "service1" });
const traffic = partOf<Traffic>({});

table(
  "the totals of a service",
  ([scope, given]: [Partial<Scope>, State?]) => {
    const view = stateWith({ node: [aNode()], service: [site], task: [aTask()], ...given });
    const rows: Totals[] = [];
    const source = partOf<TallySource>({
      store: { view: () => view },
      restarts: new Restarts(),
      usageOf: () => partOf<Usage>({ memoryBytes: 10 }),
      throttlingOf: () => 0.25,
      hostOf: () => partOf<HostUsage>({}),
      trafficOf: () => traffic,
      recentKillsOf: ({ id }) =>
        id === site.id ? [1, 2].map((count) => ({ nodeId: `node${count}`, count, atMs: 0 })) : [],
    });
    Array.from(
      tally(
        source,
        { serviceId: "", nodeId: "", ...scope },
        { task: () => {}, node: () => {}, service: (_service, totals) => rows.push(totals) },
      ),
    );
    return rows;
  },
  {
    "cover all nodes": [
      [{}],
      having([
        { runningTasks: 1, memoryKills: 3, traffic, throttled: undefined, nearestLimit: undefined },
      ]),
    ],
    "have the kills but no traffic on one node": [
      [{ nodeId: "node1" }],
      having([{ memoryKills: 1, traffic: undefined }]),
    ],
    "are empty on a removed node": [[{ nodeId: "gone" }], having([{ runningTasks: 0 }])],
    "end when its removal begins": [[{}, { service: [{ ...site, pendingDelete: true }] }], []],
    "do not exist after its removal": [[{ serviceId: "gone" }], []],
    "have throttling with a limit of CPU": [
      [{}, { task: [limited(1, { nanoCpus: 1e9 })] }],
      having([{ throttled: 0.25 }]),
    ],
    "name the task that is nearest to its limit": [
      [{}, { task: [40, 20, 80].map((memoryBytes, at) => limited(at + 1, { memoryBytes })) }],
      having([{ nearestLimit: { taskName: "web.2", share: 0.5 } }]),
    ],
  },
);

const crashed = (seconds: number, given: TaskInput = {}) =>
  task("FAILED", seconds, exit1, {
    slot: 0,
    meta: { createdAt: ago(seconds) },
    spec: { restart: { condition: "RESTART_ANY", maxAttempts: 1 } },
    ...given,
  });

table(
  "whether a global task with one attempt is restarted",
  (tasks: [Task, ...Task[]]) =>
    causesRestart(tasks[0], partOf<StoreView>({ tasksOfNode: () => tasks })),
  {
    "after its first failure": [[crashed(5), crashed(1)], true],
    "after its second": [[crashed(5), crashed(9)], false],
    "after a failure of another service": [[crashed(5), crashed(9, { serviceId: "other" })], true],
    "if it stands for a container": [[crashed(5, { serviceId: "" })], false],
  },
);

table(
  "the name of a failed task in slot 0",
  (given: ServiceSpecInput) =>
    failureOf(crashed(1), stateWith({ service: [aService({ spec: aServiceSpec(given) })] }))
      .taskName,
  {
    "has the node in a global service": [{ global: {} }, "web.node1"],
    "has the slot in a replicated job": [{ replicatedJob: {} }, "web.0"],
  },
);

table(
  "the records after two failures",
  (tasks: Task[]) =>
    tasks
      .map((one) => failureOf(one, stateWith()))
      .reduce<Failure[]>((all, one) => withFailure(all, one), []).length,
  {
    "are two for two tasks": [[crashed(2), crashed(1)], 2],
    "are one for the same task": [[crashed(1), crashed(1)], 1],
  },
);

const killed = (seconds: number, given: TaskInput = {}) =>
  task("RUNNING", seconds, "", { meta: {}, status: { memoryKills: 1 }, ...given });

table("the kills for memory", (tasks: Task[]) => currentKills(aService(), tasks, nowMs), {
  "are one series with a count for each node": [
    [killed(2), killed(1, { nodeId: "node2" })],
    having({ series: { count: 2 }, recent: [{ count: 1 }, { count: 1 }] }),
  ],
  "begin a new series after an hour": [
    [killed(4_000), killed(1)],
    having({ series: { count: 1 } }),
  ],
  "are no series under a former limit": [
    [killed(1, { spec: aTaskSpec({ resources: { limits: { memoryBytes: 9 } } }) })],
    having({ series: null }),
  ],
});

table(
  "the verdicts on a slow and failing route",
  (service: Service[]) =>
    boundsReconciler({ isSlow: () => true, failingPercent: () => 50 }).reconcile(
      stateWith({ service }),
      "web",
      { nowMs, newId: () => "" },
    ),
  {
    "are written": [
      [aRoutedService("web", "a.test:80,slow=1s")],
      having({ changes: { length: 1 } }),
    ],
    "do not hold for a stopped service": [
      [aRoutedService("web", "a.test:80,slow=1s", { stopped: true })],
      having({ changes: [] }),
    ],
    "are no longer watched without the route": [[aNamedService("web")], { changes: [] }],
    "are no longer watched without the service": [[], { changes: [] }],
  },
);
