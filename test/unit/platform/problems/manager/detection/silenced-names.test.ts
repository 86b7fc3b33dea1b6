import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { covers } from "../../../../../../src/platform/problems/manager/detection/silences.ts";
import { routeThresholdProblems } from "../../../../../../src/platform/problems/manager/detection/site-problems.ts";
import { aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";

describe("the name of a silence", () => {
  const annotations = { name: "shop_web", labels: { "com.docker.stack.namespace": "shop" } };
  const failingRoutes = { routes: [{ route: "a.test/api", percent: 20 }] };
  const [problem] = routeThresholdProblems(
    aService({ spec: aServiceSpec({ annotations }), failingRoutes }),
  );
  const rows = { "a.test": true, shop: true, shop_web: true, test: false, web: false };
  for (const [name, want] of Object.entries(rows))
    it(`"${name}" ${want ? "covers" : "leaves out"} a failing route`, () =>
      assert.equal(covers({ kind: "", name }, must(problem, "the problem")), want));
});
