import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { RouteCheckInput } from "../../../../../../src/gen/skep/RouteCheck.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { completionCondition } from "../../../../../../src/model/releases.ts";
import {
  evaluateGoal,
  type Wait,
} from "../../../../../../src/platform/deploys/manager/releases/evaluate-step.ts";
import { hasRunToEnd } from "../../../../../../src/platform/deploys/manager/releases/last-run.ts";
import { evaluateStartedSteps } from "../../../../../../src/platform/deploys/manager/releases/next-move.ts";
import { aNode, aService, aServiceSpec, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import {
  aRoutedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, firstStep } from "./shop-releases.ts";

const web = aService();
const once = { spec: aTaskSpec({ restart: { condition: "RESTART_NONE" } }) };
const script = aService({ spec: aServiceSpec({ task: once.spec }) });
const pair = aService({ spec: aServiceSpec({ replicated: { replicas: 2 } }) });
const updating = aService({ updateStatus: { state: "UPDATING" } });
const up = (seconds: number, given: TaskInput = {}) =>
  task("RUNNING", seconds, "", { status: { runningAt: ago(seconds) }, ...given });
const viewOf = (service: Service, tasks: Task[]) =>
  stateWith({ node: [aNode()], service: [service], task: tasks });
const [done, working] = [{ kind: "done" }, having({ kind: "working" })];
const fails = (message: RegExp) => having({ kind: "failed", message });
const late = { nowMs: nowMs + 900_000 };
const patient = { crashGraceUntilMs: () => nowMs + 999_000 };
const thrice = (state: TaskState, given: TaskInput = {}) =>
  [30, 20, 10].map((seconds) => task(state, seconds, "", given));
const always = { spec: aTaskSpec({ restart: { condition: "RESTART_ANY" } }) };

table(
  "the wait for a goal",
  ([goal, service, tasks, wait]: [string, Service, Task[], Partial<Wait>?]) =>
    evaluateGoal(viewOf(service, tasks), service, goal, {
      sinceMs: nowMs - 60_000,
      timeoutMs: 5_000,
      nowMs,
      ...wait,
    }),
  {
    "a start needs a task": [["service_started", pair, []], working],
    "a start needs only one": [["service_started", pair, [up(1)]], done],
    "a start needs none without replicas": [
      ["service_started", aService({ spec: aServiceSpec({ replicated: { replicas: 0 } }) }), []],
      done,
    ],
    "health does not wait for the update's end": [["service_healthy", updating, [up(1)]], done],
    "stability takes the monitor time": [["stable", web, [up(1)]], working],
    "stability takes no longer": [["stable", web, [up(6)]], done],
    "a task that an update has watched is stable": [
      [
        "stable",
        aService({ updateStatus: { state: "UPDATE_COMPLETED", completedAt: ago(0) } }),
        [up(1)],
      ],
      done,
    ],
    "a task from before the wait is stable": [
      ["stable", web, [up(1)], { sinceMs: nowMs, damage: { broken: 1, working: 1 } }],
      done,
    ],
    "a script completes": [[completionCondition, script, [task("COMPLETE", 1, "", once)]], done],
    "a script may run beyond the timeout": [
      [completionCondition, script, [up(1, once)], late],
      working,
    ],
    "a script must start in time": [[completionCondition, script, [], late], fails(/no progress/)],
    "a server never completes": [[completionCondition, web, [up(1)], late], fails(/no progress/)],
    "a timeout names the obstacle": [
      ["stable", web, [task("PENDING", 9, "no suitable node")], { ...late, ...patient }],
      fails(/no progress.*no suitable node/),
    ],
    "a crash may outlast the timeout during a setup": [
      ["stable", web, [task("FAILED", 9)], { ...late, ...patient }],
      working,
    ],
    "a slot that is given up fails during a setup": [
      ["stable", script, [task("FAILED", 9, "", once)], patient],
      fails(/failed: task/),
    ],
    "rejected tasks fail during a setup": [
      ["stable", web, thrice("REJECTED"), patient],
      fails(/failed: task/),
    ],
    "tasks that ask for restarts may end during a setup": [
      [
        "stable",
        aService({ spec: aServiceSpec({ task: always.spec }) }),
        thrice("COMPLETE", always),
        patient,
      ],
      working,
    ],
    "a paused update blames the task that has failed": [
      [
        "stable",
        aService({ updateStatus: { state: "UPDATE_PAUSED" } }),
        [up(30, { slot: 2 }), task("FAILED", 9, exit1)],
      ],
      fails(/failed: task/),
    ],
    "a paused update blames no task from before the wait": [
      [
        "stable",
        aService({ updateStatus: { state: "UPDATE_PAUSED" } }),
        [task("FAILED", 9)],
        { sinceMs: nowMs + 1 },
      ],
      having({ kind: "failed", taskId: "" }),
    ],
  },
);

const rolledBack = aService({
  updateStatus: { state: "ROLLBACK_COMPLETED", message: "it went back" },
});
const site = aRoutedService("web", "a.test:80", { id: web.id });
const checked = (routeCheck: RouteCheckInput) => ({ steps: [aStep(site, { routeCheck })] });
const awaiting = (service: string) => ({
  steps: [aStep(web), { dependsOn: [{ service, condition: completionCondition }] }],
});

table(
  "a step that has begun",
  ([service, given, tasks = [up(50)]]: [Service, ReleaseInput, Task[]?]) => {
    const release = aRelease(2, { steps: [aStep(service)], ...given });
    return evaluateStartedSteps(release, viewOf(service, tasks), nowMs).get(firstStep(release));
  },
  {
    "fails if its service has rolled back": [[rolledBack, {}], fails(/it went back/)],
    "is done then in a rollback": [[rolledBack, { rollbackTo: 1 }], done],
    "fails if its service has another spec": [
      [
        web,
        { steps: [aStep(aService({ spec: aServiceSpec({ task: aTaskSpecMounting("data") }) }))] },
      ],
      fails(/changed by somebody else/),
    ],
    "fails if its service is being removed": [
      [aService({ pendingDelete: true }), {}],
      fails(/was removed/),
    ],
    "must complete if another waits for that": [[web, awaiting(web.id)], working],
    "need not if that waits for a third": [[web, awaiting("third")], done],
    "is done once its route answers": [
      [site, checked({ answers: [{ route: "a.test", status: 200 }] })],
      done,
    ],
    "is done if no probe is reported": [[site, checked({})], done],
    "gives a route time to start": [
      [site, checked({ served: ["a.test"], answers: [{ route: "a.test", status: 503 }] }), [up(6)]],
      working,
    ],
    "waits for its tasks before its routes": [
      [site, checked({ served: ["a.test"], failsVisitors: true }), []],
      having({ untilMs: nowMs + 600_000 }),
    ],
  },
);

table(
  "whether a service has run to its end",
  ([service, ...tasks]: [Service, ...Task[]]) => hasRunToEnd(viewOf(service, tasks), service),
  {
    "after exit code 0": [[script, task("COMPLETE", 1, "", once)], true],
    "while it runs": [[script, up(1, once)], false],
    "without replicas": [
      [aService({ spec: aServiceSpec({ task: once.spec, replicated: { replicas: 0 } }) })],
      false,
    ],
  },
);
