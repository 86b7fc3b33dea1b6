import type { ReportTrafficRequest } from "../../../../../../src/gen/skep/ReportTrafficRequest.ts";
import type { Traffic } from "../../../../../../src/gen/skep/Traffic.ts";
import { currentRoutes } from "../../../../../../src/platform/monitoring/manager/metrics/latency/current-routes.ts";
import { TrafficRecords } from "../../../../../../src/platform/monitoring/manager/metrics/traffic-records.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { aHost, aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const site = aRoutedService("web", "a.test:80;b.test:80");

function recorded(request: Partial<ReportTrafficRequest>): TrafficRecords {
  const view = stateWith({ node: [aHost(1)], service: [site] });
  const records = new TrafficRecords({ store: { view: () => view }, clock: new FakeClock() });
  records.report("node1", { durationMs: 1_000, ...request });
  return records;
}

table(
  "a proxy's count for a service and its route",
  ([errors, latencyMs]: [number, number]) => {
    const records = recorded({
      services: [{ id: "web", requests: 1, errors, latencyMs }],
      routes: [
        {
          serviceId: "web",
          route: "a.test",
          requests: 1,
          errors,
          latencySumMs: latencyMs,
          bucketMs: [],
          bucketRequests: [],
          timely: 0,
          late: 0,
          overdue: 0,
        },
      ],
    });
    return [records.totalsOf("web").requests, records.routes.totalsOf("web", "a.test").requests];
  },
  {
    "is added": [
      [1, 5],
      [1, 1],
    ],
    "is ignored with more errors than requests": [
      [2, 5],
      [0, 0],
    ],
    "is ignored with a negative latency": [
      [0, -1],
      [0, 0],
    ],
    "is ignored with a latency above a day": [
      [0, 86_400_001],
      [0, 0],
    ],
  },
);

const rate = (requestsPerSecond: number) => partOf<Traffic>({ requestsPerSecond });

table(
  "the curves of a service's routes",
  ([whole, ofFirst]: [Traffic | null, Traffic?]) =>
    [
      ...currentRoutes(site, whole, {
        trafficOf: (_id, name) => (name === "a.test" ? ofFirst : undefined),
      }).values(),
    ].map((route) => route.requestsPerSecond),
  {
    "have a gap while its traffic is unknown": [[null, rate(3)], []],
    "have a gap if nodes do not tell routes apart": [[rate(3)], []],
    "are zero without visitors": [[rate(0)], [0, 0]],
    "are zero beside a visited route": [
      [rate(3), rate(3)],
      [3, 0],
    ],
  },
);
