import assert from "node:assert/strict";
import { parsePolicy } from "../../../../../../src/api/syntax/autoscale/policy.ts";
import type { ResourceRequirementsInput } from "../../../../../../src/gen/skep/ResourceRequirements.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import type {
  Recommendation,
  ScaleDecision,
} from "../../../../../../src/platform/monitoring/manager/autoscaler/decide.ts";
import type { QueryResult } from "../../../../../../src/platform/monitoring/manager/autoscaler/demand.ts";
import { planScale } from "../../../../../../src/platform/monitoring/manager/autoscaler/scale-service.ts";
import type {
  RequestRate,
  TaskSample,
} from "../../../../../../src/platform/monitoring/manager/metrics/task-samples.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

/** The cores that a task uses, or why that is unknown. */
type Load = number | "pending" | "new" | "silent";

interface Given {
  readonly policy?: string;
  readonly tasks: readonly Load[];
  readonly resources?: ResourceRequirementsInput;
  readonly service?: ServiceInput;
  readonly query?: QueryResult;
  readonly requests?: RequestRate;
  readonly history?: readonly Recommendation[];
}

const nowMs = Date.parse("2026-01-05T12:00Z");
const limits = { nanoCpus: 0.5e9, memoryBytes: 100 * 2 ** 20 };
const queried = "query=q,query-target=10";
const rows: readonly (readonly [name: string, given: Given, replicas: number, reason: RegExp])[] = [
  ["measures CPU in cores", { tasks: [1, 1] }, 3, /^cpu is 100% of one core \(target 70%\)$/],
  ["prefers the limit", { tasks: [0.5, 0.5], resources: { limits } }, 3, /100% of the limit/],
  [
    "prefers the reservation",
    { tasks: [0.5, 0.5], resources: { limits, reservations: { nanoCpus: 0.25e9 } } },
    6,
    /200% of the reservation/,
  ],
  ["tolerates 10% more", { tasks: [0.77, 0.77] }, 2, /77%/],
  ["does not tolerate 11% more", { tasks: [0.78, 0.78] }, 3, /78%/],
  ["scales by a size", { policy: "memory=40m", tasks: [0, 0] }, 4, /80MiB per task/],
  [
    "scales by a share of memory",
    { policy: "memory=60", tasks: [0, 0], resources: { limits } },
    3,
    /memory is 80%/,
  ],
  [
    "follows the highest metric",
    { policy: "cpu=70,connections=20", tasks: [1, 1] },
    5,
    /50\/s.*; cpu is/,
  ],
  [
    "follows the requests of routes, also while tasks start",
    { policy: "requests=50", tasks: [0, "new"], requests: { perSecond: 180, isComplete: true } },
    4,
    /^the routes get 180 requests\/s \(target 50 per task\)$/,
  ],
  ["scales down without requests", { policy: "requests=50", tasks: [0, 0] }, 1, /get 0 requests/],
  [
    "does not scale down by the requests that a new leader has seen",
    { policy: "requests=50", tasks: [0, 0], requests: { perSecond: 0, isComplete: false } },
    2,
    /new leader/,
  ],
  ["limits a step up", { tasks: [9] }, 5, /limited to 4/],
  ["limits a step down", { tasks: [0, 0, 0, 0] }, 2, /limited to 2/],
  ["stops at max", { policy: "cpu=70,up-step=99", tasks: [90] }, 20, /maximum is 20/],
  ["stops at min", { tasks: [0] }, 1, /minimum is 1/],
  ["ignores the load of a start", { tasks: [1, 1, "new"] }, 3, /1 of 3 tasks/],
  ["adds nothing for pending tasks", { tasks: [1, 1, "pending"] }, 3, /100%/],
  ["removes pending tasks", { tasks: [0.5, 0.5, "pending"] }, 2, /50%/],
  ["does not scale down with a silent task", { tasks: [0, 0, "silent"] }, 3, /1 of 3 tasks/],
  ["scales up despite a silent task", { tasks: [2, "silent"] }, 3, /1 of 2 tasks/],
  ["waits if no task runs", { tasks: ["pending", "pending"] }, 2, /no task has/],
  [
    "scales from zero",
    { policy: `min=0,${queried}`, tasks: [], query: { atMs: 0, value: 1 } },
    1,
    /returns 1/,
  ],
  [
    "scales to zero",
    { policy: `min=0,${queried}`, tasks: [0], query: { atMs: 0, value: 0 } },
    0,
    /returns 0/,
  ],
  [
    "ignores an old result",
    { policy: queried, tasks: [0, 0], query: { atMs: -21_000, value: 0 } },
    2,
    /no recent result/,
  ],
  [
    "does not scale down if a query fails",
    { policy: `cpu=70,${queried}`, tasks: [0, 0], query: { atMs: 0, error: "x" } },
    2,
    /failed: x/,
  ],
  ["fills a window at once", { policy: "window=11:00-13:00/9", tasks: [0] }, 9, /is open/],
  [
    "exceeds a window under load",
    { policy: "cpu=70,window=11:00-13:00/2", tasks: [1, 1] },
    3,
    /^cpu/,
  ],
  [
    "returns to min after a window",
    { policy: "window=11:00-12:00/3", tasks: [0, 0, 0] },
    1,
    /no window/,
  ],
  ["waits on a new leader", { tasks: [0, 0], history: [] }, 2, /down in 300s/],
  [
    "waits after a jump of the clock",
    { tasks: [0, 0], history: [{ replicas: 1, atMs: nowMs - 600_000 }] },
    2,
    /down in 300s/,
  ],
  [
    "waits after a change",
    { tasks: [1], service: { autoscale: { changes: [{ at: toTimestamp(nowMs - 5_000) }] } } },
    1,
    /up in 10s/,
  ],
  [
    "waits for an update without a status",
    { tasks: [1], resources: { limits }, service: { specVersion: { index: 2 } } },
    1,
    /update is in progress/,
  ],
  ...(["UPDATING", "UPDATE_PAUSED", "ROLLBACK_STARTED", "ROLLBACK_PAUSED"] as const).map(
    (state) =>
      [
        `waits in state ${state}`,
        { tasks: [1], service: { updateStatus: { state } } },
        1,
        /resume/,
      ] as const,
  ),
];

describe("the autoscaler's decision", () => {
  for (const [name, given, replicas, reason] of rows) {
    it(name, () => {
      const decision = decide(given);
      assert.match(decision.reason, reason);
      assert.equal(decision.replicas, replicas);
    });
  }
});

// The policy has no delays unless a history is given.
function decide({
  policy = "cpu=70",
  tasks,
  resources = {},
  service,
  query,
  history,
  requests = { perSecond: 0, isComplete: true },
}: Given): ScaleDecision {
  const memory = createMemoryStore();
  for (const [at, load] of tasks.entries()) {
    const state = load === "pending" ? "PENDING" : "RUNNING";
    memory.seed("task", aTask({ id: String(at), slot: at + 1, status: { state } }));
  }
  const spec = aServiceSpec({
    task: aTaskSpec({ resources }),
    replicated: { replicas: tasks.length },
  });
  return planScale(memory.store.view(), aService({ spec, ...service }), {
    policy: parsePolicy(`max=20,${policy}${history ? "" : ",up-after=0,down-after=0"}`),
    history: history ?? [],
    samples: { recentSamples: (id) => samplesOf(tasks[Number(id)]), requestRate: () => requests },
    query,
    nowMs,
    monotonicMs: 0,
  });
}

function samplesOf(load: Load = "pending"): TaskSample[] {
  const taken = (cpus: number, agesS: readonly number[]): TaskSample[] =>
    agesS.map((ageS) => ({
      atMs: -1000 * ageS,
      cpus,
      memoryBytes: 80 * 2 ** 20,
      connectionsPerSecond: 50,
    }));
  if (typeof load === "number") return taken(load, [10, 5, 0]);
  return { pending: [], new: taken(9, [5, 0]), silent: taken(0, [30, 25, 20]) }[load];
}
