import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { Content } from "../../../../../../src/platform/deploys/manager/releases/content.ts";
import { damageWarnings } from "../../../../../../src/platform/deploys/manager/releases/damage.ts";
import { isOnlyWatched } from "../../../../../../src/platform/deploys/manager/releases/only-watched.ts";
import { serviceSteps } from "../../../../../../src/platform/deploys/manager/releases/plan-steps.ts";
import { progressOf } from "../../../../../../src/platform/deploys/manager/releases/progress.ts";
import { nextRoutePollMs } from "../../../../../../src/platform/deploys/manager/releases/route-checks.ts";
import { aNode, aTask } from "../../../../../support/fakes/builders.ts";
import { aNamedService, aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aRequest, aStep } from "./shop-releases.ts";

const [web, db] = [aNamedService("shop_web"), aNamedService("shop_db")];
const after = (condition: string, ...names: string[]): ReleaseStepInput => ({
  name: "app",
  action: "STEP_CREATE",
  dependsOn: names.map((service) => ({ service, condition })),
});
const kept = (service: Service, given: ReleaseStepInput = {}) =>
  aStep(service, { action: "STEP_KEEP", begunAt: null, ...given });
const undone = aStep(db, { action: "STEP_UPDATE", undoneAt: ago(1) });

table(
  "the progress of a release",
  (given: ReleaseInput) =>
    progressOf(
      aRelease(1, given),
      stateWith({ node: [aNode()], service: [web, db], task: [aTask({ serviceId: web.id })] }),
      nowMs,
    ),
  {
    "names the dependency that is not ready": [
      { steps: [kept(web), kept(db), after("service_healthy", web.id, db.id)] },
      having([{ state: "waiting", note: "for shop_db" }]),
    ],
    "has the reason of a failure": [
      { steps: [aStep(db, { serviceId: "gone" })] },
      having([{ state: "failed", note: /was removed/ }]),
    ],
    "shows a service on its way back": [
      { failure: {}, steps: [undone] },
      having([{ name: "shop_db", state: "working" }]),
    ],
    "does not show a migration, which is not run again": [
      { failure: {}, steps: [undone, after("service_completed_successfully", db.id)] },
      [],
    ],
  },
);

const site = aRoutedService("shop_site", "shop.test:80");
const checkedSite = aNamedService("shop_site", {
  annotations: { labels: site.spec?.annotations?.labels ?? {} },
  task: { container: { healthcheck: { test: ["CMD", "true"] } } },
});
const answering = (status: number) => ({
  routeCheck: { answers: [{ route: "shop.test", status }] },
});

table(
  "a step is only watched",
  ([service, given, readyTasks = 2, ...later]: [
    Service,
    ReleaseStepInput?,
    number?,
    ...ReleaseStepInput[],
  ]) => {
    const release = aRelease(1, { steps: [aStep(service, given), ...later] });
    const progress = { name: "", state: "working", readyTasks, wantedTasks: 2, note: "" };
    const view = stateWith({ service: [service] });
    return release.steps.slice(0, 1).every((step) => isOnlyWatched(view, release, step, progress));
  },
  {
    "when all its tasks are ready": [[web], true],
    "not before": [[web, {}, 1], false],
    "when its new routes answer": [[site, answering(200)], true],
    "not before they have been probed": [[site, { routeCheck: {} }], false],
    "without a probe if it has a health check": [[checkedSite, { routeCheck: {} }], true],
    "not while they fail": [[site, answering(502)], false],
    "not while something holds its update up": [
      [
        aNamedService(
          "shop_web",
          {},
          { updateStatus: { state: "UPDATING", reason: { kind: "waiting", detail: "502" } } },
        ),
      ],
      false,
    ],
    "not if others wait for its end": [
      [web, {}, 2, after("service_completed_successfully", web.id)],
      false,
    ],
  },
);

table(
  "the warning about an unchanged service that is broken",
  (names: string[]) =>
    damageWarnings(
      aRelease(1, {
        steps: [kept(db, { damage: { broken: 1 } }), after("service_healthy", ...names)],
      }).steps,
    ),
  {
    "is given if another depends on it": [[db.id], having([/does not wait for it to recover/])],
    "is left out otherwise": [[], []],
  },
);

const job = aNamedService("shop_job", { replicatedJob: { totalCompletions: 1 } });
const nightly = aNamedService("shop_job", {
  replicatedJob: { totalCompletions: 1 },
  annotations: { labels: { "skep.schedule": "@daily" } },
});

table(
  "the step of a rollback",
  ([wanted, present, completed = []]: [Service, ServiceInput | undefined, string[]?]) => {
    const release = aRelease(1, { steps: [aStep(wanted)] });
    const view = stateWith({ service: present ? [{ ...wanted, ...present }] : [] });
    return serviceSteps(
      view,
      aRequest({ isRollback: true }),
      partOf<Content>({ services: release.steps, completed }),
      release,
    )[0]?.action;
  },
  {
    "keeps an unchanged service": [[web, {}], "STEP_KEEP"],
    "retries a paused update": [[web, { updateStatus: { state: "UPDATE_PAUSED" } }], "STEP_RETRY"],
    "does not run a stopped job": [[job, { stopped: true }], "STEP_RECORD"],
    "leaves out a job that is gone": [[job, undefined], undefined],
    "creates a scheduled job anew": [[nightly, undefined], "STEP_CREATE"],
    "leaves out a completed service that is gone": [[web, undefined, [web.id]], undefined],
  },
);

table(
  "the next look at the answers of a new site",
  ([given, state]: [ReleaseStepInput, "RUNNING" | "PENDING"]) =>
    nextRoutePollMs(
      stateWith({ service: [web], task: [aTask({ serviceId: web.id, status: { state } })] }),
      aRelease(1, { steps: [aStep(web, { routeCheck: {}, ...given })] }),
      0,
    ),
  {
    "is soon once its step has begun": [[{}, "RUNNING"], 500],
    "is not planned before": [[{ begunAt: null }, "RUNNING"], Number.POSITIVE_INFINITY],
    "is not planned while no task runs": [[{}, "PENDING"], Number.POSITIVE_INFINITY],
  },
);
