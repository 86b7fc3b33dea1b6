import assert from "node:assert/strict";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { defaultWeight } from "../../../../../../src/model/routes/service-routes.ts";
import { routeWeights } from "../../../../../../src/platform/sites/manager/traffic/weights.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { aNamedService } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

function weightsOf(percent: number, oldCount: number, freshCount: number): number[] {
  const labels = { "skep.routes": "shop.test:80", "skep.update-canary": `${percent}%` };
  const spec = aServiceSpec({ annotations: { name: "web", labels } });
  const service = aService({ spec, specVersion: { index: 9 } });
  const old = aTask({
    spec: aTaskSpec({ container: { image: "former" } }),
    status: { state: "RUNNING" },
  });
  const fresh = aTask({ specVersion: { index: 9 }, status: { state: "STARTING" } });
  const tasks = [...Array(freshCount).fill(fresh), ...Array(oldCount).fill(old)].map(
    (task, index) => ({ ...task, id: `t${index}` }),
  );
  const weights = routeWeights(service, tasks, { get: () => undefined });
  return tasks.map(({ id }) => weights[id] ?? defaultWeight);
}

describe("the weights of a canary", () => {
  it("give new tasks their share or slightly less, from before they run", () => {
    for (const percent of [1, 5, 10, 33, 50]) {
      for (const [old, fresh] of [
        [1, 1],
        [2, 1],
        [3, 2],
        [30, 1],
        [100, 1],
      ] as const) {
        const weights = weightsOf(percent, old, fresh);
        const sum = (some: number[]): number => some.reduce((a, b) => a + b);
        const share = (100 * sum(weights.slice(0, fresh))) / sum(weights);
        assert.ok(share <= percent && share > 0.85 * percent, `${share} for ${percent}, ${old}`);
        assert.ok(Math.max(...weights) <= 256);
      }
    }
  });

  it("are the usual ones without old tasks", () => {
    assert.deepEqual(weightsOf(10, 0, 2), [defaultWeight, defaultWeight]);
  });
});

const former = { specVersion: { index: 0 }, spec: aTaskSpec({ container: { image: "former" } }) };
const failed = { trafficFailure: { reason: "5xx" } };
const [isPaused, canary] = [true, { "skep.update-canary": "20%" }];

table(
  "the weights of tasks",
  (given: { tasks: TaskInput[]; isPaused?: boolean; canary?: object }) =>
    routeWeights(
      aNamedService(
        "web",
        { annotations: { labels: { "skep.routes": "a.test:80", ...given.canary } } },
        { updateStatus: { state: given.isPaused ? "UPDATE_PAUSED" : "UPDATING" } },
      ),
      given.tasks.map((task, at) => aTask({ id: `t${at}`, ...task })),
      { get: () => undefined },
    ),
  {
    "shut out a failed one during a pause": [{ isPaused, tasks: [failed, former, {}] }, { t0: 0 }],
    "let it in when the update goes on": [{ tasks: [failed, former] }, {}],
    "shut it out until it is replaced": [{ tasks: [{ ...failed, ...former }, {}] }, { t0: 0 }],
    "at most double the load of the others": [{ isPaused, tasks: [failed, failed, former] }, {}],
    "do not rely on one that starts": [
      { isPaused, tasks: [failed, { status: { state: "STARTING" } }] },
      {},
    ],
    "do not rely on one that stops": [
      { isPaused, tasks: [failed, { desiredState: "SHUTDOWN" }] },
      {},
    ],
    "give a canary's share to its live tasks": [
      { canary, tasks: [{}, former, { status: { state: "FAILED" } }] },
      { t0: 25 },
    ],
    "give a failed canary no share": [{ canary, isPaused, tasks: [failed, former] }, { t0: 0 }],
    "measure a canary against the old ones that serve": [
      { canary, tasks: [{}, former, { ...former, ...failed }] },
      { t0: 25, t2: 0 },
    ],
  },
);
