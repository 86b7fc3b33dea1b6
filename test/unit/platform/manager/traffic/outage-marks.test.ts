import type { ServiceInput } from "../../../../../src/gen/skep/Service.ts";
import { outageReconciler } from "../../../../../src/platform/manager/traffic/outage-reconciler.ts";
import type { TaskTraffic } from "../../../../../src/platform/manager/traffic/task-traffic.ts";
import { aCluster, aTask } from "../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../support/tables.ts";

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
