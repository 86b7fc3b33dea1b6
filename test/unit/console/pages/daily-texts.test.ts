import assert from "node:assert/strict";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import type { RouteJson } from "../../../../src/api/wire/route.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import {
  lastSuccessfulRelease,
  releaseHealth,
} from "../../../../src/console/pages/releases/release-state.ts";
import {
  certificateHealth,
  routeHealth,
} from "../../../../src/console/pages/routes/route-health.ts";

describe("a release in the console", () => {
  const releases = [
    { Stack: "blog", Number: 9, State: "deployed", Services: [{ Name: "gone", DependsOn: [] }] },
    { Stack: "shop", Number: 4, State: "deploying" },
    { Stack: "shop", Number: 3, State: "deployed", Services: [] },
    { Stack: "shop", Number: 2, State: "failed" },
    { Stack: "shop", Number: 1, State: "deployed" },
  ] as unknown as ReleaseJson[];

  it("is serving if it is the newest of its stack that has succeeded, and its services do", () => {
    assert.deepEqual(
      releases.map((release) => releaseHealth(release, releases, new Map()).text),
      ["not serving", "deploying", "serving", "failed", "replaced"],
    );
  });

  it("is compared with the one that was serving before it", () => {
    assert.equal(lastSuccessfulRelease(releases, "shop", 3)?.Number, 1);
    assert.equal(lastSuccessfulRelease(releases, "shop", 1), undefined);
  });
});

describe("a route in the console", () => {
  for (const [Problem, ServingTasks, Ports, want] of [
    ["", 1, [443], "serving"],
    ["", 0, [443], "no tasks"],
    ["", 1, [], "no proxy"],
    ["another service has it", 1, [443], "not in force"],
  ] as const) {
    it(want, () => {
      const proxy = { NodeID: "", Hostname: "", Ports: [...Ports], Problems: [] };
      assert.equal(routeHealth({ Problem, ServingTasks } as RouteJson, [proxy]).text, want);
    });
  }

  it("is not serving while the leader sees an outage, although its tasks run", () => {
    const route = { Problem: "", ServingTasks: 2 } as RouteJson;
    const proxies = [{ NodeID: "", Hostname: "", Ports: [443], Problems: [] }];
    const healthIf = (Serves: boolean) =>
      routeHealth(route, proxies, {
        Spec: { Mode: {} },
        Standing: { Serves, Wanted: 2 },
      } as ServiceJson);
    assert.deepEqual(healthIf(false), { tone: "bad", text: "not serving" });
    assert.deepEqual(healthIf(true), { tone: "good", text: "serving" });
  });

  it("tells a certificate that is being ordered from one that needs help", () => {
    const toneOf = (Note: string, IsProblem: boolean) =>
      certificateHealth({ Issuer: "acme", IssuerName: "", ExpiresAt: "", Note, IsProblem }).tone;
    assert.deepEqual(
      [toneOf("", false), toneOf("ordering", false), toneOf("fails", true)],
      ["good", "busy", "bad"],
    );
  });
});
