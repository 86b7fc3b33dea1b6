import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { RouteCheckInput } from "../../../../../../src/gen/skep/RouteCheck.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { checkRoutes } from "../../../../../../src/platform/deploys/manager/releases/route-checks.ts";
import type { RouteResponses } from "../../../../../../src/platform/sites/manager/traffic/route-responses.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService, aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep } from "./shop-releases.ts";

const site = aRoutedService("site", "a.test:80");
const plain = aNamedService("plain");

interface Given {
  status?: number;
  good?: number;
  errors?: number;
  known?: RouteCheckInput;
  release?: ReleaseInput;
  state?: TaskState;
  isProbed?: boolean;
  afterMs?: number;
}

function look(steps: ReleaseStepInput[], given: Given) {
  const { status, good = 0, errors = 0, state = "RUNNING", isProbed = false, afterMs = 0 } = given;
  const view = stateWith({
    service: [{ ...site, isProbed }, plain],
    task: [aTask({ serviceId: site.id, status: { state } })],
    release: [aRelease(1, { steps, ...given.release })],
  });
  const stored = () => must(view.get("release", "shop/1"), "the release");
  const answers: RouteResponses = {
    probesOf: () => (status ? [partOf({ route: "a.test", status })] : []),
    secondsOf: () => [partOf({ requests: good + errors, errors })],
    visitorsOf: () => ({ failed: [], served: new Map() }),
  };
  const decision = checkRoutes({ view, release: stored(), answers, nowMs: nowMs + afterMs });
  for (const change of decision?.changes ?? []) change(view);
  const probed = [...view.all("service")].filter((service) => service.isProbed).map(({ id }) => id);
  return decision && { ...stored().steps.at(-1)?.routeCheck, probed, wakeAtMs: decision.wakeAtMs };
}

const cleared = having({ answers: [{ route: "a.test", status: 200 }], probed: [] });
const unanswered = having({ answers: [], failsVisitors: false, probed: [site.id] });
const only = (service: Service, step: ReleaseStepInput) => ({
  release: { steps: [aStep(service, step)] },
});

table(
  "the check of a new site",
  (given: Given) => look([aStep(plain), aStep(site, { routeCheck: given.known ?? {} })], given),
  {
    "probes only that service": [{}, unanswered],
    "writes nothing while it waits": [{ isProbed: true }, undefined],
    "ends with a good answer": [{ status: 200, isProbed: true }, cleared],
    "ignores a task that does not run yet": [{ status: 200, state: "STARTING" }, unanswered],
    "goes on after a bad answer": [
      { status: 500, errors: 5 },
      having({ answers: [{ status: 500 }], failsVisitors: false, probed: [site.id] }),
    ],
    "never forgets a good answer": [
      { status: 500, known: { answers: [{ route: "a.test", status: 200 }] } },
      undefined,
    ],
    "trusts ten served visitors more than the probe": [{ status: 500, good: 10 }, cleared],
    "does not trust nine": [{ good: 9 }, unanswered],
    "notes five errors without a good answer": [{ errors: 5 }, having({ failsVisitors: true })],
    "does not note four": [{ errors: 4 }, unanswered],
    "does not note errors beside a good answer": [{ errors: 5, good: 1 }, unanswered],
    "remembers earlier errors": [
      { known: { failsVisitors: true } },
      having({ failsVisitors: true }),
    ],
    "ends when the release is undone": [{ release: { state: "RELEASE_UNDOING" } }, undefined],
    "does not begin after the first step": [only(site, {}), undefined],
    "waits until the service exists": [
      only(site, { serviceId: "", begunAt: null, routeCheck: {} }),
      undefined,
    ],
    "leaves out an update": [only(site, { action: "STEP_UPDATE", begunAt: null }), undefined],
    "leaves out a service without routes": [only(plain, { begunAt: null }), undefined],
  },
);

const replacement = [
  aStep(site, { action: "STEP_REMOVE", spec: null, begunAt: null }),
  aStep(site, { name: "new", serviceId: "", begunAt: null }),
];

table("the former service of a route", (given: Given) => look(replacement, given), {
  "is probed before the first step": [
    {},
    having({ probed: [site.id], served: undefined, wakeAtMs: nowMs + 50 }),
  ],
  "counts as serving if no probe is reported": [
    { afterMs: 60_000 },
    having({ served: ["a.test"] }),
  ],
  "does not if it fails all visitors": [{ afterMs: 60_000, errors: 5 }, having({ served: [] })],
  "gets no credit for earlier visitors": [{ status: 500, good: 10 }, having({ served: [] })],
  "is not asked in a rollback": [
    { release: { rollbackTo: 1 } },
    having({ served: [], probed: [] }),
  ],
});
