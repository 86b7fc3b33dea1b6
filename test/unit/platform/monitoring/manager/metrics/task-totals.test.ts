import type { Failure } from "../../../../../../src/gen/skep/Failure.ts";
import type { HostUsage } from "../../../../../../src/gen/skep/HostUsage.ts";
import type { KillSeriesInput } from "../../../../../../src/gen/skep/KillSeries.ts";
import type { ResourcesInput } from "../../../../../../src/gen/skep/Resources.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskStatusInput } from "../../../../../../src/gen/skep/TaskStatus.ts";
import type { Traffic } from "../../../../../../src/gen/skep/Traffic.ts";
import type { Usage } from "../../../../../../src/gen/skep/Usage.ts";
import { hasFailed } from "../../../../../../src/manager/orchestrator/restart-policy.ts";
import {
  currentKills,
  killsToStore,
} from "../../../../../../src/platform/monitoring/manager/metrics/current-kills.ts";
import { boundsReconciler } from "../../../../../../src/platform/monitoring/manager/metrics/latency/bounds-reconciler.ts";
import {
  causesRestart,
  Restarts,
} from "../../../../../../src/platform/monitoring/manager/metrics/restarts.ts";
import {
  type Scope,
  type TallySource,
  type Totals,
  tally,
} from "../../../../../../src/platform/monitoring/manager/metrics/tally.ts";
import {
  failureOf,
  isNewFailureCause,
  withFailure,
} from "../../../../../../src/platform/monitoring/manager/task-failures/failure-records.ts";
import { causeOf } from "../../../../../../src/platform/monitoring/manager/task-failures/task-failure.ts";
import type { StoreView } from "../../../../../../src/store/store-view.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { aUsage } from "../../../../../support/fakes/usage.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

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
  "share a count at the same time": [
    [killed(1), killed(1, { id: "other" })],
    having({ recent: [{ count: 2 }] }),
  ],
  "have two counts ten minutes apart": [
    [killed(601), killed(1)],
    having({ recent: [{ count: 1 }, { count: 1 }] }),
  ],
  "do not include other failures": [[crashed(1)], having({ recent: [] })],
});

table(
  "the verdicts on a slow and failing route",
  (service: Service[]) =>
    boundsReconciler({ isSlow: () => true, failingPercent: () => 50, forget() {} }).reconcile(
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

const series = { image: "registry.test/web:1", limitBytes: 0, count: 2, atMs: nowMs };

table(
  "a stored series of kills",
  (given: KillSeriesInput) =>
    currentKills(aService({ failures: { kills: { series: { ...series, ...given } } } }), [], nowMs)
      .series,
  {
    "goes on": [{}, series],
    "ends with its image": [{ image: "web:0" }, null],
    "ends after an hour": [{ atMs: nowMs - 3_600_000 }, null],
  },
);

table(
  "the stored kills",
  (id: string) =>
    killsToStore({ counted: { a: 1, b: 2 }, recent: [], series: null }, (one) => one === id),
  {
    "remember only a task that may return": [
      "b",
      having({ kills: { counted: { a: undefined, b: 2 } } }),
    ],
    "vanish with the last one": ["c", {}],
  },
);

const failure = failureOf(crashed(1_000), stateWith());

table(
  "whether a further failure is news",
  (given: Partial<Failure>) =>
    isNewFailureCause(withFailure([], failure), { ...failure, ...given }),
  {
    "with the same cause": [{}, false],
    "with another cause": [{ cause: "other" }, true],
    "after ten quiet minutes": [{ at: failureOf(crashed(1), stateWith()).at }, true],
  },
);

table(
  "the kills in the record of a failure",
  (one: Task) => failureOf(one, stateWith()).memoryKills,
  {
    "are counted": [killed(1), 1],
    "are left out without any": [crashed(1), undefined],
  },
);

table(
  "the restarts of a task's slot",
  (given: TaskInput) => {
    const restarts = new Restarts();
    for (const slot of [0, 1]) restarts.add(aTask({ slot }), 0);
    return restarts.ofSlot(aTask(given));
  },
  {
    "follow it to another node": [{ nodeId: "node2" }, 1],
    "are not those of another slot": [{ slot: 2 }, 0],
    "are those of its node in a global service": [{ slot: 0 }, 1],
    "are not those of another node": [{ slot: 0, nodeId: "node2" }, 0],
  },
);

const measured = { service: [site], node: [aNode()], task: [limited(1, { nanoCpus: 1e9 })] };

table(
  "the totals of tasks, their node and their service",
  ([given, known]: [State, Partial<TallySource>?]) => {
    const view = stateWith({ ...measured, ...given });
    const rows: Totals[] = [];
    const add = (_object: unknown, totals: Totals) => rows.push(totals);
    const source = {
      store: { view: () => view },
      restarts: new Restarts(),
      usageOf: () => aUsage(),
      throttlingOf: () => 0.25,
      hostOf: () => partOf<HostUsage>({}),
      trafficOf: () => traffic,
      recentKillsOf: () => [],
      ...known,
    };
    Array.from(
      tally(source, { serviceId: "", nodeId: "" }, { task: add, node: add, service: add }),
    );
    return rows;
  },
  {
    "have what was measured": [
      [{}],
      having([{ traffic, memoryKills: undefined }, { host: {} }, { traffic }]),
    ],
    "have no traffic without a route": [
      [{ service: [aService()] }],
      having([{ traffic: undefined }, {}, { traffic: undefined }]),
    ],
    "have nothing of a node that is down": [
      [{ node: [aNode(down)] }],
      having([{ host: undefined }, { runningTasks: 0 }]),
    ],
    "leave out a failed task": [[{ task: [crashed(1)] }], having([{}, { runningTasks: 0 }])],
    "add nothing for a task without measurements": [
      [
        { task: [aTask(), limited(2, { nanoCpus: 1e9 })] },
        { usageOf: (id) => (id === "task1" ? aUsage() : null) },
      ],
      having([{}, {}, {}, { usage: aUsage(), throttled: undefined, measuredTasks: 1 }]),
    ],
  },
);

table(
  "a task without an error text",
  (status: TaskStatusInput) => [hasFailed(aTask({ status })), causeOf(aTask({ status }))],
  {
    "has its message as the cause of a rejection": [
      { state: "REJECTED", message: "preparing" },
      [true, "preparing"],
    ],
    "has a general cause without one": [{ state: "FAILED" }, [true, "it has failed"]],
  },
);
