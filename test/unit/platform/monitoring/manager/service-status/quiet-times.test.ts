import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import type { Slot } from "../../../../../../src/manager/orchestrator/slots.ts";
import { isBroken } from "../../../../../../src/platform/monitoring/manager/service-status/broken-slot.ts";
import {
  crashOf,
  evaluateSlot,
} from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-slot.ts";
import { rolloutOf } from "../../../../../../src/platform/monitoring/manager/service-status/rollout.ts";
import { serviceStalledSinceMs } from "../../../../../../src/platform/monitoring/manager/service-status/stalled-since.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { aHost, down, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { ago, nowMs, task } from "../../../problems/manager/detection/tasks.ts";

const web = aService({ meta: {} });
const never = Number.POSITIVE_INFINITY;
const at = (state: TaskState, seconds: number, given: TaskInput = {}) =>
  task(state, seconds, "", { meta: { createdAt: ago(900) }, ...given });
const slotOf = (tasks: Task[], given: Partial<Slot> = {}) =>
  partOf<Slot>({
    tasks,
    lost: [],
    dirty: [],
    clean: tasks.filter(({ desiredState }) => desiredState !== "SHUTDOWN"),
    ...given,
  });
const view = () => stateWith({ node: [aHost(1), aHost(2, {}, down)] });
const delayed = {
  spec: aTaskSpec({ restart: { condition: "RESTART_ANY", delay: { seconds: 20 } } }),
};
const former = { spec: aTaskSpec({ container: { image: "web:0" } }), specVersion: { index: 0 } };
const allowed = { status: { reason: { kind: "health-check", allowedMs: 30_000 } } };
const failures = [90, 80, 70].map((seconds) => at("FAILED", seconds));
const handover = (seconds: number) =>
  at("PENDING", seconds, { status: { err: "it waits", reason: { kind: "handover" } } });

table(
  "the seconds that a service has made no progress",
  ([tasks, slot]: [Task[], Partial<Slot>?]) =>
    (nowMs - serviceStalledSinceMs(view(), web, [slotOf(tasks, slot)], 0)) / 1000,
  {
    "begin after the restart delay": [[[at("FAILED", 50, delayed)]], 30],
    "include no delay after a stop": [[[at("SHUTDOWN", 50, delayed)]], 50],
    "include none of a former spec": [[[at("FAILED", 50, { ...former, ...delayed })]], 50],
    "include none once the next task starts": [
      [[at("FAILED", 50, delayed), at("PREPARING", 45)]],
      45,
    ],
    "begin after the time for the health check": [[[at("STARTING", 50, allowed)]], 20],
    "include no such time before the start": [[[at("PREPARING", 50, allowed)]], 50],
    "include none on a node that is down": [
      [[at("STARTING", 50, { ...allowed, nodeId: "node2" })]],
      50,
    ],
    "begin with a task that runs after failures": [[[...failures, at("RUNNING", 50)]], 50],
    "do not begin while a lost task is replaced": [[[], { lost: [aTask()] }], -never],
    "do not begin before the scheduler sees the end of a handover": [[[handover(50)]], -never],
  },
);

const updating = aService({
  meta: { updatedAt: ago(10) },
  spec: aServiceSpec({ update: { monitor: { seconds: 5 } } }),
  updateStatus: { state: "UPDATING", startedAt: ago(100) },
});
const preparing = at("PREPARING", 50);

table(
  "the seconds that an update has made no progress",
  (tasks: Task[]) => (nowMs - serviceStalledSinceMs(view(), updating, [slotOf(tasks)], 0)) / 1000,
  {
    "begin after the monitor time if all tasks run": [
      [at("FAILED", 60, former), at("RUNNING", 50)],
      5,
    ],
    "begin with the service's last change": [[at("SHUTDOWN", 20, former), preparing], 10],
    "ignore that while the former version crashes": [[at("FAILED", 20, former), preparing], 50],
    "still count the stop of a former task": [
      [at("SHUTDOWN", 30, former), at("FAILED", 20, former), preparing],
      30,
    ],
    "are not affected by a crash before the update": [[at("FAILED", 200, former), preparing], 10],
    "are not affected by a crash of the new version": [[at("FAILED", 60), preparing], 10],
  },
);

const hindered = (seconds: number) => at("PREPARING", seconds, { status: { err: "no network" } });

table("a task with an blocked", (one: Task) => evaluateSlot(view(), web, slotOf([one]), nowMs), {
  "is starting for five minutes": [hindered(300), { state: "starting" }],
  "is missing after that": [hindered(301), having({ cause: { kind: "blocked" } })],
  "is starting while a handover goes on": [handover(900), { state: "starting" }],
});

const up = (seconds: number) => at("RUNNING", seconds, { status: { runningAt: ago(seconds) } });

table(
  "whether a slot is broken, and whether it is in a crash loop",
  (slot: Slot) => [isBroken(view(), web, slot, nowMs), crashOf(slot, nowMs) !== undefined],
  {
    "just after a restart": [slotOf([...failures, up(1)]), [true, true]],
    "once a task has outlived the failed ones": [slotOf([...failures, up(2)]), [false, true]],
    "once it has run for a minute": [slotOf([...failures, up(60)]), [false, false]],
    "if it is given up": [slotOf(failures, { finished: true }), [true, false]],
    "after a stop on request": [
      slotOf([at("SHUTDOWN", 99), ...failures.slice(1), preparing]),
      [true, false],
    ],
    "after one failure": [slotOf([at("FAILED", 60), preparing]), [false, false]],
    "after failures of a former spec": [
      slotOf([at("FAILED", 70, former), at("FAILED", 60, former), preparing]),
      [false, false],
    ],
  },
);

const limited = { spec: aTaskSpec({ restart: { condition: "RESTART_ANY", maxAttempts: 9 } }) };
const resting = {
  spec: aTaskSpec({ restart: { condition: "RESTART_ANY", delay: { seconds: 3_600 } } }),
};
const slow = { reason: { kind: "slow-start", allowedMs: 300_000 } };

table(
  "the rollout in a slot",
  (slot: Slot) => rolloutOf(view(), web, { slots: [slot], wanted: 1 }, never),
  {
    "is not ready while the slot is outdated": [
      slotOf([up(9)], { outdated: true }),
      having({ ready: 0 }),
    ],
    "names a task with an blocked": [
      slotOf([hindered(9)]),
      having({ troubled: { status: { err: "no network" } } }),
    ],
    "names none that just starts": [slotOf([preparing]), having({ troubled: undefined })],
    "names none that runs": [
      slotOf([task("RUNNING", 9, "a note")]),
      having({ troubled: undefined }),
    ],
    "has not failed while attempts are left": [
      slotOf(failures.map((failure) => ({ ...failure, ...limited }))),
      having({ failed: undefined }),
    ],
    "fails after one long start period": [
      slotOf([at("FAILED", 9, { startPeriodMs: 300_000, status: slow })]),
      having({ failed: {} }),
    ],
    "does not if the task has run": [
      slotOf([
        at("FAILED", 9, { startPeriodMs: 300_000, status: { ...slow, runningAt: ago(20) } }),
      ]),
      having({ failed: undefined }),
    ],
    "ignores the fault of a node": [
      slotOf([at("REJECTED", 9, { status: { reason: { kind: "node-fault" } } })]),
      having({ hasCrashed: false }),
    ],
    "does not take a completed run for a crash": [
      slotOf([at("COMPLETE", 9, resting)]),
      having({ completed: 1, hasCrashed: false }),
    ],
    "ignores the run of a former spec": [
      slotOf([at("COMPLETE", 9, { ...former, ...resting })]),
      having({ completed: 0, hasCrashed: false }),
    ],
    "does not take a stop for a completion": [
      slotOf([at("SHUTDOWN", 9, resting)]),
      having({ completed: 0 }),
    ],
  },
);
