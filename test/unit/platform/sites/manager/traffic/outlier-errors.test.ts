import { outageReconciler } from "../../../../../../src/platform/sites/manager/traffic/outage-reconciler.ts";
import {
  failedRequestsText,
  findOutlierClients,
  withoutOutlierErrors,
} from "../../../../../../src/platform/sites/manager/traffic/outlier-clients.ts";
import type {
  ClientStats,
  Probe,
  TaskTraffic,
} from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import { aNamedService, aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { type Parts, partOf, table } from "../../../../../support/tables.ts";

const visit = (request: string, at = 1, client = "tab") => ({ at, client, request, errors: 2 });
const visitors = (requests: string[], served: Record<string, number> = {}) => ({
  failed: requests.map((request) => visit(request)),
  served: new Map(Object.entries(served)),
});
const four = ["GET /a", "GET /b", "GET /c", "GET /d"];

table(
  "a client with errors",
  ([given, status]: [ClientStats, number]) =>
    findOutlierClients([given], [partOf<Probe>({ status })]),
  {
    "is a stray if Skep's GET works": [[visitors(["GET /a"]), 200], ["tab"]],
    "is none if the GET has no answer": [[visitors(["GET /a"]), 0], []],
    "is none if it asks for many things": [[visitors(four), 200], []],
    "is none if it is mostly served": [[visitors(["GET /a"], { tab: 100 }), 200], []],
  },
);

table(
  "a second's errors without those of a stray",
  (at: number) =>
    withoutOutlierErrors(
      [{ at, requests: 10, errors: 4 }],
      { failed: [visit("GET /a"), visit("GET /a", 2, "other")], served: new Map() },
      ["tab"],
    ),
  {
    "follow its samples": [1, [{ at: 1, requests: 6, errors: 0 }]],
    "follow the usual share without samples": [3, [{ at: 3, requests: 8, errors: 2 }]],
  },
);

table(
  "the failed requests in a verdict",
  (requests: string[]) => failedRequestsText([visitors(requests)], []),
  {
    "are named": [["GET /a"], /were for GET \/a$/],
    "are cut off after three": [four, /GET \/c and others$/],
  },
);

const view = stateWith({
  service: [aNamedService("db"), aNamedService("web", {}, { outage: { seconds: 1 } })],
});

table(
  "the services that an event has examined for an outage",
  (event: Parts<StoreEvent>) => [
    ...outageReconciler(partOf<TaskTraffic>({})).keysOf(partOf<StoreEvent>(event), view),
  ],
  {
    "include a changed site": [
      { table: "service", object: aRoutedService("web", "a.test:80") },
      ["web"],
    ],
    "exclude one without a route": [{ table: "service", object: aNamedService("db") }, []],
    "include that of a task during its outage": [
      { table: "task", object: { serviceId: "web" } },
      ["web"],
    ],
    "exclude that of other tasks": [{ table: "task", object: { serviceId: "db" } }, []],
  },
);
