import assert from "node:assert/strict";
import { parseRoutes } from "../../../../../src/api/syntax/routes/route-text.ts";
import { lostOptionWarnings } from "../../../../../src/platform/manager/routes/lost-options.ts";

describe("a route that is replaced", () => {
  for (const [before, after, want] of [
    ["login=staff,allow=10.0.0.0/8,sticky", "slow=1s", "allow=10.0.0.0/8,login=staff"],
    ["deny=192.0.2.1,rate=5/s", "deny=192.0.2.2", "deny=192.0.2.1/32,rate=5/s"],
    ["deny=192.0.2.1", "deny=192.0.2.1,deny=192.0.2.2", ""],
    ["login=one,allow=10.0.0.1,rate=5/s", "login=two,allow=10.0.0.2,rate=9/s", ""],
    ["login=staff,sticky", "sticky", ""],
  ]) {
    it(`warns of ${want || "nothing"} when ${before} becomes ${after}`, () => {
      const warnings = lostOptionWarnings(
        parseRoutes(`a.test:80,${before};gone.test:80,login=staff`),
        parseRoutes(`a.test:80,${after};new.test:80,compress`),
      );
      assert.deepEqual(
        warnings.map((warning) => warning.split(": ")[0]),
        want ? [`the route a.test loses ${want}`] : [],
      );
    });
  }
});
