import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { outageReconciler } from "../../../../../../src/platform/sites/manager/traffic/outage-reconciler.ts";
import type { TaskTraffic } from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import { aCluster, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aHost,
  aNamedService,
  aRoutedService,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const since = { seconds: 1 };
const failing = partOf<TaskTraffic>({
  streakOf: () => undefined,
  nowSecond: () => 100,
  listenedMs: () => 0,
  secondsOf: () => [partOf({ at: 100, requests: 9, errors: 9 })],
});
const site = (given: ServiceInput, routes = "a.test:80") => ({
  service: [aRoutedService("web", routes, given)],
});
const unchanged = having({ writes: 0, wakeAtMs: 8_000 });

table(
  "a site whose tasks fail all requests",
  (given: State) => {
    const tx = stateWith({ ...site({}), task: [aTask({ serviceId: "web" })], ...given });
    const { changes, wakeAtMs } = outageReconciler(failing).reconcile(tx, "web", {
      nowMs: 5_000,
      newId: () => "new",
    });
    for (const change of changes) change(tx);
    return { ...tx.get("service", "web"), writes: changes.length, wakeAtMs };
  },
  {
    "is suspect": [{}, having({ doubtedAt: { seconds: 5 }, outage: undefined })],
    "is suspect only once": [site({ doubtedAt: since }), unchanged],
    "is not judged by a stopped task": [
      { task: [aTask({ serviceId: "web", desiredState: "SHUTDOWN" })] },
      unchanged,
    ],
    "is not judged by a starting task": [
      { task: [aTask({ serviceId: "web", status: { state: "STARTING" } })] },
      unchanged,
    ],
    "is not judged during maintenance": [
      { cluster: [aCluster({ maintenance: { sites: [{ host: "a.test" }] } })] },
      unchanged,
    ],
    "loses its outage with its routes": [
      { service: [aNamedService("web", {}, { outage: since })] },
      having({ outage: undefined, doubtedAt: undefined }),
    ],
    "is not watched after that": [
      { service: [aNamedService("web")] },
      having({ wakeAtMs: undefined }),
    ],
    "is not watched after its removal": [{ service: [] }, having({ wakeAtMs: undefined })],
  },
);

const failedJustNow = partOf<TaskTraffic>({
  streakOf: () => partOf({ weight: 30, firstAt: 0, lastAt: 100 }),
  nowSecond: () => 100,
  listenedMs: () => 100_000,
  secondsOf: () => [],
  waitsOf: () => [],
  probesOf: () => [],
  visitorsOf: () => partOf({ failed: [] }),
});

table(
  "whether failed requests that reached no running task are an outage",
  (undone: TaskInput) => {
    const tx = stateWith({
      ...site({ doubtedAt: since }),
      node: [aHost(1), aHost(2, {}, down)],
      task: [
        aTask({ serviceId: "web", status: { state: "RUNNING", runningAt: since } }),
        aTask({
          id: "undone",
          serviceId: "web",
          nodeId: "node1",
          desiredState: "SHUTDOWN",
          ...undone,
        }),
      ],
    });
    const context = { nowMs: 100_000, newId: () => "" };
    for (const change of outageReconciler(failedJustNow).reconcile(tx, "web", context).changes)
      change(tx);
    return Boolean(tx.get("service", "web")?.outage);
  },
  {
    "not while another task is stopping": [{}, false],
    "not if it has just stopped": [
      { status: { state: "SHUTDOWN", timestamp: { seconds: 95 } } },
      false,
    ],
    "yes if it stopped earlier": [
      { status: { state: "SHUTDOWN", timestamp: { seconds: 80 } } },
      true,
    ],
    "yes if its node is down": [{ nodeId: "node2" }, true],
  },
);
