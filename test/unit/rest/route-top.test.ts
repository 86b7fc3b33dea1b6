import assert from "node:assert/strict";
import { parseRoutes, routeName } from "../../../src/api/syntax/routes/route-text.ts";
import { routesAt } from "../../../src/api/syntax/routes/routes-at.ts";

describe("the routes that a name stands for", () => {
  const routes = parseRoutes("a.test:80;a.test/api:80;*.b.test:80;own.b.test/x:80").map(
    (route) => ({ route }),
  );
  for (const [given, want] of Object.entries({
    "A.test": "a.test a.test/api",
    "a.test/": "a.test",
    "a.test/apix": "a.test",
    "https://a.test/api/orders": "a.test/api",
    "https://a.test:8443/api?page=2": "a.test/api",
    "a.test?next=/api": "a.test a.test/api",
    "*.b.test": "*.b.test",
    "any.b.test": "*.b.test",
    "own.b.test/y": "",
    web: "",
  })) {
    it(`are "${want}" for ${given}`, () => {
      assert.equal(
        routesAt(routes, given)
          .map(({ route }) => routeName(route))
          .join(" "),
        want,
      );
    });
  }
});
