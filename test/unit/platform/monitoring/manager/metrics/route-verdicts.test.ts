import type { RouteOutcomes } from "../../../../../../src/gen/skep/RouteOutcomes.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import { boundsReconciler } from "../../../../../../src/platform/monitoring/manager/metrics/latency/bounds-reconciler.ts";
import {
  initialErrorRateState,
  nextErrorRateState,
} from "../../../../../../src/platform/monitoring/manager/metrics/latency/failing.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { aNamedService, aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, type Parts, partOf, table } from "../../../../../support/tables.ts";

const failing = { failingRoutes: { routes: [{ route: "a.test", boundPercent: 5, percent: 30 }] } };
const slow = { slowRoutes: { routes: [{ route: "a.test", boundMs: 1_000 }] } };
const site = (given: ServiceInput, options = "") =>
  aRoutedService("web", `a.test:80${options}`, given);
const fine = having({ slowRoutes: undefined, failingRoutes: undefined });

table(
  "the stored verdict on a route",
  ([service, percent]: [Service, number?]) => {
    const tx = stateWith({ service: [service] });
    const reconciler = boundsReconciler({
      isSlow: () => undefined,
      failingPercent: () => percent,
      forget() {},
    });
    for (const change of reconciler.reconcile(tx, "web", { nowMs: 0, newId: () => "" }).changes)
      change(tx);
    return tx.get("service", "web");
  },
  {
    "holds until the leader has its own": [[site(slow, ",slow=1s")], having(slow)],
    "ends when the bound is raised": [[site(slow, ",slow=2s")], fine],
    "ends with the bound": [[site(slow)], fine],
    "ends with the route": [[aNamedService("web", {}, slow)], fine],
    "keeps a share that is near": [[site(failing), 25], having(failing)],
    "follows one that is far off": [
      [site(failing), 10],
      having({ failingRoutes: { routes: [{ percent: 10 }] } }),
    ],
    "ends when the service is being removed": [[site({ ...failing, pendingDelete: true })], fine],
    "ends with a stop": [[site({ ...failing, stopped: true })], fine],
    "holds without replicas": [
      [site({ ...failing, spec: { ...site({}).spec, replicated: { replicas: 0 } } })],
      having(failing),
    ],
  },
);

table(
  "the services whose routes are judged after an event",
  (event: Parts<StoreEvent>) => [
    ...boundsReconciler(partOf({})).keysOf(partOf<StoreEvent>(event), stateWith()),
  ],
  {
    "include one with a route": [{ table: "service", object: site({}) }, ["web"]],
    "include no other": [{ table: "service", object: aService() }, []],
  },
);

const steps = (length: number, good: number, failed = 0) =>
  Array.from({ length }, () => ({ good, failed, byClient: {} }));
const outage = steps(7, 50, 50);

table(
  "the failing share of a route, in steps of ten seconds",
  (all: RouteOutcomes[][]) =>
    all
      .flat()
      .reduce((before, step) => nextErrorRateState(before, step, 5, 10_000), initialErrorRateState),
  {
    "forgives one minute": [[steps(6, 50, 50)], having({ percent: undefined })],
    "does not forgive more": [[outage], having({ percent: 50 })],
    "stays after one good step": [
      [outage, steps(1, 100)],
      having({ percent: 50, steps: { length: 8 } }),
    ],
    "ends after a good minute": [[outage, steps(6, 100)], having({ percent: 0 })],
    "stays if that had too few requests": [[outage, steps(6, 1)], having({ percent: 50 })],
    "fades in ten minutes without requests": [[outage, steps(60, 0)], having({ percent: 0 })],
    "fades well below the bound": [[outage, steps(60, 97, 3)], having({ percent: 0 })],
    "is unknown after a shorter silence": [[steps(59, 0)], having({ percent: undefined })],
    "forgets errors that are outweighed": [[steps(1, 0, 1), steps(1, 100)], having({ steps: [] })],
  },
);
