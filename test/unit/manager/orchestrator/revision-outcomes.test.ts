import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import { assessSlots } from "../../../../src/manager/orchestrator/revisions/outcome.ts";
import { table } from "../../../support/tables.ts";
import {
  attempts,
  ended,
  next,
  old,
  type Scene,
  seen,
  staged,
  unplaced,
  updateWith,
} from "./slot-scenes.ts";

const noUpdate = { updateStatus: null, meta: { createdAt: { seconds: 50 } } };
const paused = updateWith({ state: "UPDATE_PAUSED", reason: { kind: "task-failed" } });
const crashLoop = attempts(ended("FAILED", 70, 60), ended("FAILED", 90, 80), seen("RUNNING", 92));
const quickExits = attempts(ended("COMPLETE", 61, 60), ended("COMPLETE", 67, 66));
const recorded = (revision: object, more: object = {}): ServiceInput => ({
  revisionHistory: { revisions: [{ number: 1, ...revision }], ...more },
});
const completed = { ...noUpdate, ...recorded({ outcome: "REVISION_COMPLETED" }) };

function assess({ seconds = 100, ...scene }: Scene & { seconds?: number }) {
  const { service, slots } = staged(scene);
  return assessSlots(service, slots, seconds * 1000);
}

table("a revision", (scene: Parameters<typeof assess>[0]) => assess(scene).outcome.slice(9), {
  "completes with its first tasks": [{ tasks: [next(1)], service: noUpdate }, "COMPLETED"],
  "completes while only the update's delay is left": [{ tasks: [next(1), next(2)] }, "COMPLETED"],
  "completes beside a slot that fits nowhere": [
    { tasks: [next(1), next(2, unplaced)] },
    "COMPLETED",
  ],
  "completes with exit code 0": [{ tasks: quickExits, service: noUpdate }, "COMPLETED"],
  "does so in an update if its command is known to end": [
    { tasks: quickExits, service: recorded({ expectsExit: true }) },
    "COMPLETED",
  ],
  "fails with it if it replaces a server": [{ tasks: quickExits, service: paused }, "FAILED"],
  "is open without tasks": [{ tasks: [], service: noUpdate }, "OPEN"],
  "is open before its update begins": [{ tasks: [old(1)], service: noUpdate }, "OPEN"],
  "is open while old tasks are left": [{ tasks: [next(1), old(2)] }, "OPEN"],
  "is open within the monitor period": [{ tasks: [next(1, seen("RUNNING", 98))] }, "OPEN"],
  "fails if its first tasks crash": [{ tasks: crashLoop, service: noUpdate }, "FAILED"],
  "fails with a pause": [{ tasks: crashLoop, service: paused }, "FAILED"],
  "stays failed if it then recovers": [
    { tasks: crashLoop, service: paused, seconds: 110 },
    "FAILED",
  ],
  "stays failed while old tasks are left": [
    { tasks: [next(1), old(2)], service: paused, seconds: 400 },
    "FAILED",
  ],
  "stays completed in a crash loop": [{ tasks: crashLoop, service: completed }, "COMPLETED"],
  "stays completed if a restart fails": [
    { tasks: crashLoop, service: { ...completed, ...paused } },
    "COMPLETED",
  ],
});

table(
  "a scaling to two replicas",
  (tasks: Scene["tasks"]) =>
    assess({
      tasks,
      spec: { replicated: { replicas: 2 } },
      service: { ...noUpdate, ...recorded({}, { lastScaling: { revision: 1, from: 1, to: 2 } }) },
    }).scalingOutcome,
  {
    "is open before the new task exists": [[next(1)], "REVISION_OPEN"],
    "is open within the monitor period": [[next(1), next(2, seen("RUNNING", 98))], "REVISION_OPEN"],
    "completes after it": [[next(1), next(2)], "REVISION_COMPLETED"],
    "fails with the new task": [[next(1), next(2, ended("FAILED", 62, 61))], "REVISION_FAILED"],
  },
);
