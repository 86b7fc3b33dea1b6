import assert from "node:assert/strict";
import { join } from "node:path";
import { parseRoutes } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { RouteProber } from "../../../../../../src/platform/sites/worker/traffic/route-prober.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../../../../support/folders.ts";
import { partOf } from "../../../../../support/tables.ts";

describe("Skep's GET of a.test:80", () => {
  for (const [name, routes, want] of [
    ["goes to a task with that route", "a.test:80", ["a.test"]],
    ["goes to one with another route at that port", "b.test:80", ["a.test"]],
    ["goes to one that serves it at another port", "b.test:82;a.test:81", ["a.test"]],
    ["spares one with neither the route nor the port", "b.test:81", []],
  ] as const) {
    it(name, async () => {
      const clock = new FakeClock();
      const task = aTask({
        serviceAnnotations: { labels: { "skep.routes": routes } },
        networks: [{ networkId: "ingress", addresses: ["127.0.0.1/8"] }],
      });
      // Without a namespace, each GET fails before it has a socket.
      const missing = join(tempFolder("prober"), "missing");
      const reported = new Set<string>();
      const prober = new RouteProber(
        {
          clock,
          tasks: () => [partOf({ task, status: { state: "RUNNING" } })],
          hasHealthCheck: () => false,
          networkPath: () => missing,
        },
        ({ route }) => reported.add(route),
      );
      prober.follow(
        partOf({
          task: new Map([[task.id, task]]),
          network: new Map().set("ingress", { ingress: true }),
          service: new Map().set(task.serviceId, { probed: { routes: parseRoutes("a.test:80") } }),
        }),
      );
      await clock.advance(1);
      prober.follow(undefined);
      assert.deepEqual([...reported], want);
    });
  }
});
