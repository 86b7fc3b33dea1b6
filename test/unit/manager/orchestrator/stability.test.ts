import assert from "node:assert/strict";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import { rollbackSpecOf } from "../../../../src/manager/control/rollback-spec.ts";
import { reconcileService } from "../../../../src/manager/orchestrator/reconcile-service.ts";
import { recoverRollbackTarget } from "../../../../src/manager/orchestrator/stability/older-versions/lost-target.ts";
import {
  withRestoredSpec,
  withScaledSpec,
  withUpdatedSpec,
} from "../../../../src/manager/orchestrator/stability/replace-spec.ts";
import { assessSlots } from "../../../../src/manager/orchestrator/stability/spec-outcome.ts";
import { fillSlots } from "../../../../src/manager/orchestrator/updates/added-slots.ts";
import { aNode, aService, aServiceSpec } from "../../../support/fakes/builders.ts";
import { aHost } from "../../../support/fakes/states.ts";
import { having, refused, table } from "../../../support/tables.ts";
import {
  atHundred,
  attempts,
  canary,
  draining,
  ended,
  held,
  inWords,
  newSpec,
  next,
  noUpdate,
  old,
  type Scene,
  seen,
  staged,
  startFirst,
  unplaced,
  updateWith,
} from "./slot-scenes.ts";

const paused = updateWith({ state: "UPDATE_PAUSED", reason: { kind: "task-failed" } });
const completed = updateWith({ state: "UPDATE_COMPLETED" });
const crashLoop = attempts(ended("FAILED", 70, 60), ended("FAILED", 90, 80), seen("RUNNING", 92));

table(
  "the outcome of a spec",
  ({ seconds = 100, ...scene }: Scene & { seconds?: number }) => {
    const { service, slots } = staged(scene);
    return assessSlots(service, slots, seconds * 1000).outcome;
  },
  {
    "is stable after its update": [{ tasks: [next(1)], service: completed }, "SPEC_STABLE"],
    "is stable while only the delay keeps that open": [
      { tasks: [next(1), next(2)] },
      "SPEC_STABLE",
    ],
    "is stable beside a slot that fits nowhere": [
      { tasks: [next(1), next(2, unplaced)] },
      "SPEC_STABLE",
    ],
    "is stable without tasks": [{ tasks: [], service: noUpdate }, "SPEC_STABLE"],
    "is unfinished before its update begins": [
      { tasks: [old(1)], service: noUpdate },
      "SPEC_UNFINISHED",
    ],
    "is unfinished while old tasks are left": [{ tasks: [next(1), old(2)] }, "SPEC_UNFINISHED"],
    "is unfinished within the monitor period": [
      { tasks: [next(1, seen("RUNNING", 98))] },
      "SPEC_UNFINISHED",
    ],
    "is failed in a pause": [{ tasks: crashLoop, service: paused }, "SPEC_FAILED"],
    "is stable if its tasks exit on purpose": [
      { tasks: attempts(ended("COMPLETE", 70, 60), ended("COMPLETE", 90, 80)), service: completed },
      "SPEC_STABLE",
    ],
    "is stable if it has recovered": [
      { tasks: crashLoop, service: paused, seconds: 110 },
      "SPEC_STABLE",
    ],
    "stays failed while old tasks are left": [
      { tasks: [next(1), old(2)], service: paused, seconds: 400 },
      "SPEC_FAILED",
    ],
    "is failed in a crash loop soon after its update": [
      { tasks: crashLoop, service: completed },
      "SPEC_FAILED",
    ],
    "stays stable after one crash": [
      { tasks: crashLoop.slice(1), service: completed },
      "SPEC_STABLE",
    ],
    "stays stable in a much later crash loop": [
      { tasks: crashLoop.slice(0, 2), service: completed, seconds: 4_000 },
      "SPEC_STABLE",
    ],
  },
);

const version = (image: string, replicas = 3) =>
  aServiceSpec({ task: { container: { image } }, replicated: { replicas } });
const describeSpec = (spec: ServiceSpec | null | undefined) =>
  spec ? `${spec.task?.container?.image}x${spec.replicated?.replicas}` : "none";

/** A step is an image, a number of replicas or "rollback". Images that begin with "bad" fail, and "slow" ones never finish. */
function afterSteps([first = "", ...steps]: (string | number)[]): string {
  let service = aService({ spec: version(String(first)) });
  for (const step of steps) {
    const image = service.spec?.task?.container?.image ?? "";
    const failure = image.startsWith("bad") ? "SPEC_FAILED" : "SPEC_UNFINISHED";
    const hasWorked = image.startsWith("v");
    const current = {
      outcome: hasWorked ? "SPEC_STABLE" : failure,
      hasWorked,
      isServing: hasWorked || image === "bad-answers",
      isSuspect: image === "v2-crashed",
      isRollingOut: !hasWorked,
    } as const;
    if (step === "rollback")
      service = withRestoredSpec(service, rollbackSpecOf(service).spec, current, 0);
    else if (typeof step === "string")
      service = withUpdatedSpec(service, version(step), current, 0);
    else if (hasWorked) service = withUpdatedSpec(service, version(image, step), current, 0);
    else service = withScaledSpec(service, version(image, step));
  }
  return `${describeSpec(service.spec)}, else ${describeSpec(service.specHistory?.fallback)}`;
}

table("a rollback, and its fallback", afterSteps, {
  "undoes an update that succeeded": [["v1", "v2", "rollback"], "v1x3, else v2x3"],
  "undoes scaling that succeeded": [["v1", "v2", 5, "rollback"], "v2x3, else none"],
  "undoes such a rollback": [["v1", "v2", "rollback", "rollback"], "v2x3, else v1x3"],
  "passes failed and unfinished updates": [
    ["v1", "bad1", "slow", "bad2", "bad2", "rollback"],
    "v1x3, else none",
  ],
  "passes them after a fix": [["v1", "bad1", "v2", "rollback"], "v1x3, else v2x3"],
  "may fall back to an unfinished one": [["v1", "slow", "rollback"], "v1x3, else slowx3"],
  "may fall back to a failed one that serves": [
    ["v1", "bad-answers", "rollback"],
    "v1x3, else bad-answersx3",
  ],
  "passes scaling after a crash": [["v1", "v2-crashed", 5, "rollback"], "v1x5, else v2-crashedx5"],
  "stays if it is repeated": [["v1", "bad1", "rollback", "rollback"], "v1x3, else none"],
  "keeps the replicas of the incident": [["v1", "bad1", 5, "rollback"], "v1x5, else none"],
  "starts tasks after scaling to 0": [["v1", "bad1", 0, "rollback"], "v1x3, else none"],
  "may return to a first spec that was replaced at once": [
    ["slow", "v2", "rollback"],
    "slowx3, else v2x3",
  ],
  "is refused if nothing has worked before": [
    ["bad1", "v2", "rollback"],
    refused(/no earlier version that worked/),
  ],
});

const fromFirst = { previousSpec: aServiceSpec(), previousSpecVersion: { index: 1 } };
const withData = aServiceSpec({
  task: { container: { mounts: [{ type: "VOLUME", source: "data", target: "/data" }] } },
});
const scaled = { specHistory: { scaledVersion: 3 } };

table(
  "an added slot",
  (scene: Scene) => {
    const { service, slots, nodes } = staged({
      ...scene,
      service: { ...fromFirst, ...scene.service },
    });
    return inWords(fillSlots(service, [{ slot: 3, nodeId: "" }], slots, nodes, atHundred));
  },
  {
    "gets the new spec if the update adds it": [{ tasks: [old(1)] }, "create v2 in 3 RUNNING"],
    "gets the stable spec in a pause": [
      { tasks: crashLoop, service: paused },
      "create v1 in 3 RUNNING",
    ],
    "gets it until the new one is proven": [
      { tasks: [old(1)], service: scaled },
      "create v1 in 3 RUNNING",
    ],
    "gets it beside a canary": [
      { tasks: [next(1), old(2)], spec: canary, service: scaled },
      "create v1 in 3 RUNNING",
    ],
    "gets a proven one": [{ tasks: [next(1), old(2)], service: scaled }, "create v2 in 3 RUNNING"],
    "does not bring the old version back to data": [
      { tasks: crashLoop, service: { ...paused, previousSpec: withData } },
      "create v2 in 3 RUNNING",
    ],
  },
);

const overwritten = {
  ...paused,
  previousSpec: aServiceSpec({ task: newSpec }),
  previousSpecVersion: { index: 2 },
};

table(
  "the rollback target that an older leader has stored",
  (given: ServiceInput) => {
    const { service, slots } = staged({ tasks: [old(2)], service: given });
    return recoverRollbackTarget(service, slots);
  },
  {
    "is recovered from a running task": [
      overwritten,
      having([{ fields: { previousSpec: { task: old(2).spec } } }]),
    ],
    "stays if that task has it": [{ ...paused, ...fromFirst }, []],
    "stays once it is recorded": [{ ...overwritten, specHistory: {} }, []],
  },
);

const copy = (given: TaskInput = {}) => old(1, { id: "other", nodeId: "node2" }, given);

table(
  "the old task of a paused start-first update on a drained node",
  (others: Task[]) => {
    const { service, tasks, nodes } = staged({
      tasks: [old(1), next(1, ended("FAILED")), ...others],
      spec: { ...startFirst, replicated: { replicas: 1 } },
      service: paused,
      nodes: [aNode(draining), aHost(2)],
    });
    return inWords(reconcileService(service, tasks, nodes, atHundred));
  },
  {
    "gets a replacement with its own spec": [[], "create v1 in 1 RUNNING"],
    "waits for it": [[copy(seen("STARTING"))], ""],
    "stops when it runs": [[copy()], "SHUTDOWN old1"],
    "stops if it fits nowhere": [[copy(unplaced)], "SHUTDOWN old1"],
  },
);

const stable = { specHistory: { outcome: "SPEC_STABLE" } } as const;
const bothPending = [old(1, unplaced), next(1, unplaced, held)];

table(
  "a task that has not started",
  (scene: Scene) => {
    const { service, tasks, nodes } = staged({ spec: { replicated: { replicas: 1 } }, ...scene });
    return inWords(reconcileService(service, tasks, nodes, atHundred));
  },
  {
    "stays with the old spec during the update": [
      { tasks: bothPending, service: { specHistory: {} } },
      "",
    ],
    "goes once the new spec is stable": [
      { tasks: bothPending, service: { ...completed, ...stable } },
      "REMOVE old1, RUNNING new1",
    ],
    "goes if it fits nowhere in a requested pause": [
      {
        tasks: [old(1), next(1, unplaced, held)],
        service: updateWith({ state: "UPDATE_PAUSED", reason: { kind: "on-request" } }),
      },
      "REMOVE new1",
    ],
    "goes with the new spec once that has failed": [
      { tasks: [old(1), next(1, seen("READY"), held)], service: paused },
      "SHUTDOWN new1",
    ],
  },
);

describe("a service that is scaled before its first task is proven", () => {
  it("has that scale as the target of the next update", () => {
    const young = {
      outcome: "SPEC_UNFINISHED",
      hasWorked: false,
      isServing: false,
      isSuspect: false,
      isRollingOut: false,
    } as const;
    const stopped = withUpdatedSpec(aService({ spec: version("v1") }), version("v1", 0), young, 0);
    assert.equal(
      describeSpec(withUpdatedSpec(stopped, version("v2", 0), young, 0).previousSpec),
      "v1x0",
    );
  });
});
