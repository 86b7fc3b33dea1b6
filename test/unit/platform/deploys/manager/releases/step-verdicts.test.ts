import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseFailureInput } from "../../../../../../src/gen/skep/ReleaseFailure.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import {
  evaluateGoal,
  type Wait,
} from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import { nextMove } from "../../../../../../src/platform/deploys/manager/releases/next-move.ts";
import { checkRoutes } from "../../../../../../src/platform/deploys/manager/releases/route-checks.ts";
import type { Probe } from "../../../../../../src/platform/sites/manager/traffic/task-traffic.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep } from "./shop-releases.ts";

const web = aService();
const nightly = aService({
  spec: aServiceSpec({
    replicatedJob: { totalCompletions: 1 },
    annotations: { name: "web", labels: { "skep.schedule": "@daily" } },
  }),
});
const paused = aService({
  updateStatus: {
    state: "UPDATE_PAUSED",
    message: "it answers 500",
    reason: { kind: "bad-answers", taskId: "task1" },
  },
});
const viewOf = (service: Service, tasks: Task[]) =>
  stateWith({ node: [aNode()], service: [service], task: tasks });
const fails = (message: RegExp, more = {}) => having({ kind: "failed", message, ...more });
const thrice = (state: TaskState) =>
  [30, 20, 10].map((seconds) => task(state, seconds, "no image"));
const patient = { crashGraceUntilMs: () => nowMs + 9 };

table(
  "the wait for a service to be healthy",
  ([service, tasks, wait]: [Service, Task[], Partial<Wait>?]) =>
    evaluateGoal(viewOf(service, tasks), service, "service_healthy", {
      sinceMs: nowMs - 60_000,
      timeoutMs: 5_000,
      nowMs,
      ...wait,
    }),
  {
    "is over at once for a scheduled job": [[nightly, []], { kind: "done" }],
    "fails if it is stopped": [[aService({ stopped: true }), []], fails(/web is stopped/)],
    "lasts for the timeout": [[web, []], having({ kind: "working", untilMs: nowMs + 5_000 })],
    "fails after the timeout": [
      [web, [], { nowMs: nowMs + 5_000 }],
      fails(/no progress for 5 s: 0 of 1 tasks are ready$/, { taskId: "" }),
    ],
    "does not fail if nothing worked before": [
      [paused, [], { damage: { broken: 1, working: 0 } }],
      { kind: "done" },
    ],
    "fails if a part worked before": [
      [paused, [], { damage: { broken: 1, working: 1 } }],
      fails(/^service web: it answers 500$/),
    ],
    "gives the update's reason for a task that still runs": [
      [paused, [aTask()]],
      fails(/^service web: it answers 500$/, { taskId: "task1" }),
    ],
    "outlasts crashes while others set themselves up": [
      [web, thrice("FAILED"), patient],
      having({ kind: "working", untilMs: nowMs + 9 }),
    ],
    "does not outlast commands that just end": [
      [web, thrice("COMPLETE"), patient],
      fails(/if it is meant to end/),
    ],
    "outlasts those of a server with a port": [
      [
        aService({ spec: aServiceSpec({ endpoint: { ports: [{ targetPort: 80 }] } }) }),
        thrice("COMPLETE"),
        patient,
      ],
      having({ kind: "working" }),
    ],
  },
);

const dependant: ReleaseStepInput = {
  name: "app",
  action: "STEP_CREATE",
  dependsOn: [{ service: web.id, condition: "service_healthy" }],
};
const undoing = (isLogRead: boolean): ReleaseInput => ({
  state: "RELEASE_UNDOING",
  failure: { taskId: "t", at: ago(0), isLogRead },
  steps: [aStep(web)],
});
const failing = {
  steps: [aStep(web, { routeCheck: { served: ["a.test"], failsVisitors: true } })],
};
const running = [task("RUNNING", 900)];

table(
  "the next move of a release",
  ([given, tasks = []]: [ReleaseInput, Task[]?]) =>
    nextMove(aRelease(2, given), viewOf(web, tasks), nowMs),
  {
    "waits for a dependency": [[{ steps: [aStep(web), dependant] }], having({ kind: "wait" })],
    "waits for it in a rollback too": [
      [{ rollbackTo: 1, steps: [aStep(web), dependant] }],
      having({ kind: "wait" }),
    ],
    "begins once that runs": [
      [{ steps: [aStep(web), dependant] }, running],
      having({ kind: "begin", steps: [{ name: "app" }] }),
    ],
    "does not wait for one that the release leaves out": [
      [{ steps: [dependant] }],
      having({ kind: "begin" }),
    ],
    "fails if a service was removed": [
      [{ steps: [aStep(web, { serviceId: "gone" }), dependant] }],
      having({ kind: "fail", message: /removed during the deploy/ }),
    ],
    "fails if a route no longer works": [
      [failing, running],
      having({ kind: "fail", message: /5xx to all visitors of a.test/ }),
    ],
    "ends if the user ignores that": [
      [{ ...failing, ignoresTraffic: true }, running],
      { kind: "end" },
    ],
    "keeps a failed service until its log is read": [
      [undoing(false)],
      { kind: "wait", untilMs: nowMs + 10_000 },
    ],
    "removes it afterwards": [[undoing(true)], having({ kind: "undo" })],
  },
);

const site = aRoutedService("old", "a.test:80;b.test:80");

table(
  "the routes that count as served before a new service takes them",
  ([status, service, ofTask]: [number, ServiceInput?, TaskInput?]) => {
    const steps = [
      aStep(site, { action: "STEP_REMOVE", spec: null, begunAt: null }),
      aStep(site, { name: "new", serviceId: "", begunAt: null }),
    ];
    const view = stateWith({
      service: [{ ...site, ...service }],
      task: [aTask({ serviceId: "old", ...ofTask })],
      release: [aRelease(1, { steps })],
    });
    const stored = () => must(view.get("release", "shop/1"), "the release");
    const answers = {
      probesOf: () =>
        partOf<Probe[]>([
          { route: "a.test", status: 200 },
          { route: "b.test", status },
        ]),
      secondsOf: () => [],
      visitorsOf: () => ({ failed: [], served: new Map() }),
    };
    for (const change of checkRoutes({ view, release: stored(), answers, nowMs })?.changes ?? [])
      change(view);
    return stored().steps[1]?.routeCheck?.served;
  },
  {
    "are those that answer well": [[200], ["a.test", "b.test"]],
    "exclude one that fails": [[500], ["a.test"]],
    "are none during an outage": [[200, { outage: ago(1) }], []],
    "are none if the last task is stopping": [[200, {}, { desiredState: "SHUTDOWN" }], []],
  },
);

const on = (condition: string) => ({ dependsOn: [{ service: web.id, condition }] });
const afterEnd = { ...dependant, ...on(completionCondition) };
const free = { name: "free", action: "STEP_CREATE" } as const;
const removal = { name: "old", serviceId: "old", action: "STEP_REMOVE" } as const;
const begins = (...names: string[]) =>
  having({ kind: "begin", steps: names.map((name) => ({ name })) });
const waits = having({ kind: "wait" });

table(
  "the order of steps",
  ([steps, given]: [ReleaseStepInput[], ReleaseInput?]) =>
    nextMove(aRelease(2, { steps, ...given }), viewOf(web, []), nowMs),
  {
    "lets an independent one begin at once": [[[aStep(web), free, dependant]], begins("free")],
    "begins equal ones together": [
      [[free, { ...free, name: "peer" }, removal]],
      begins("free", "peer"),
    ],
    "holds a removal back until all others are done": [[[aStep(web), removal]], waits],
    "ends after the removal": [[[{ ...removal, begunAt: ago(1) }]], { kind: "end" }],
    "passes over an unchanged service": [
      [[aStep(web, { action: "STEP_KEEP", begunAt: null })]],
      { kind: "end" },
    ],
    "inherits the dependencies of an unchanged service": [
      [[aStep(web), { ...dependant, action: "STEP_KEEP" }, free]],
      waits,
    ],
    "inherits none of a changed one": [
      [[aStep(web), { ...dependant, begunAt: ago(1) }, free]],
      begins("free"),
    ],
    "does not wait for a spec that is only recorded": [
      [[aStep(web, { action: "STEP_RECORD" })]],
      { kind: "end" },
    ],
    "does not let a dependant wait for that": [
      [[aStep(web, { action: "STEP_RECORD" }), dependant]],
      begins("app"),
    ],
    "waits for a migration": [[[aStep(web), afterEnd]], waits],
    "waits for none in a rollback": [[[aStep(web), afterEnd], { rollbackTo: 1 }], begins("app")],
  },
);

table(
  "the way back from a failure",
  ([step, failure]: [ReleaseStepInput, ReleaseFailureInput?]) =>
    nextMove(
      aRelease(2, {
        state: "RELEASE_UNDOING",
        failure: { at: ago(0), ...failure },
        steps: [aStep(web, step)],
      }),
      viewOf(web, []),
      nowMs,
    ).kind,
  {
    "waits for no log if no task is to blame": [[{}], "undo"],
    "waits for a log for ten seconds at most": [[{}, { taskId: "t", at: ago(10) }], "undo"],
    "undoes an update before the log is read": [
      [{ action: "STEP_UPDATE" }, { taskId: "t" }],
      "undo",
    ],
    "does not end before it is read": [[{ undoneAt: ago(0) }, { taskId: "t" }], "wait"],
    "undoes no step twice": [[{ undoneAt: ago(0) }], "end"],
    "undoes none that has not begun": [[{ begunAt: null }], "end"],
  },
);
