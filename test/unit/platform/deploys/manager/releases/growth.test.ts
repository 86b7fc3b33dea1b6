import assert from "node:assert/strict";
import { nextMove } from "../../../../../../src/platform/deploys/manager/releases/next-move.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import { aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep } from "./shop-releases.ts";

/** How often `decide` reads the tasks of a service, in a release of so many new sites that run. */
function readsOf(decide: typeof nextMove | typeof progressOf, count: number, pending = 0): number {
  const sites = Array.from({ length: count + pending }, (_, at) =>
    aRoutedService(`site${at}`, `site${at}.test:80`),
  );
  const begun = sites.slice(0, count);
  const view = stateWith({
    node: [aNode()],
    service: begun,
    task: begun.map(({ id, spec }) =>
      task("RUNNING", 50, "", { id: `${id}.1`, serviceId: id, spec: spec?.task ?? null }),
    ),
  });
  const steps = sites.map((site, at) =>
    aStep(site, at < count ? { routeCheck: {} } : { begunAt: null, serviceId: "" }),
  );
  let reads = 0;
  const tasksOfService = view.tasksOfService.bind(view);
  view.tasksOfService = (id) => {
    reads += 1;
    return tasksOfService(id);
  };
  decide(aRelease(1, { steps }), view, nowMs);
  return reads;
}

describe("the work of evaluating a release", () => {
  for (const decide of [nextMove, progressOf])
    it(`grows no faster than its steps in ${decide.name}`, () => {
      const [few, many] = [readsOf(decide, 5), readsOf(decide, 50)];
      assert.ok(few > 0 && many <= 10 * few, `${few} reads for 5 steps, and ${many} for 50`);
    });

  it("is none between the moves of steps that could all have begun together", () => {
    assert.equal(readsOf(nextMove, 20, 5), 0);
  });
});
