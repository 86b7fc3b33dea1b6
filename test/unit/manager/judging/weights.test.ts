import assert from "node:assert/strict";
import { defaultWeight } from "../../../../src/model/routes/service-routes.ts";
import { routeWeights } from "../../../../src/platform/manager/traffic/weights.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../support/fakes/builders.ts";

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
