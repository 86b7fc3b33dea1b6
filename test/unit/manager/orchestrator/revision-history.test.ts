import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { Service, ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../src/gen/skep/ServiceSpec.ts";
import { rollbackSpecOf } from "../../../../src/manager/control/rollback-spec.ts";
import { withOutcomes } from "../../../../src/manager/orchestrator/revisions/record-outcome.ts";
import { mayReturnToPrevious } from "../../../../src/manager/orchestrator/revisions/recovery.ts";
import {
  withRestoredSpec,
  withRevertedSpec,
  withScaledSpec,
  withUpdatedSpec,
} from "../../../../src/manager/orchestrator/revisions/replace-spec.ts";
import { failUpdate } from "../../../../src/manager/orchestrator/update-status.ts";
import { currentRevisionOf, revisionsWithSpecs } from "../../../../src/model/specs/revisions.ts";
import { aService, aServiceSpec } from "../../../support/fakes/builders.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { refused, table } from "../../../support/tables.ts";

const version = (image: string, replicas = 3) =>
  aServiceSpec({ task: { container: { image } }, replicated: { replicas } });
const describeSpec = (spec: ServiceSpec | null | undefined) =>
  spec ? `${spec.task?.container?.image}x${spec.replicated?.replicas}` : "none";
const emptyState = stateWith({});
const write = { nowMs: 0 };

/**
 * A step is an image, a number of replicas, or a command. Images that begin with "bad" fail, "slow" ones never finish,
 * and "v" ones complete. Between "outage" and "recovery", all tasks fail.
 */
type Step = string | number;

function afterSteps([first = "", ...steps]: Step[]): Service {
  let service = aService({ spec: version(String(first)) });
  let isDown = false;
  for (const step of steps) {
    if (step === "outage" || step === "recovery") {
      service = withOutcomes(service, stateOf(service, isDown));
      isDown = step === "outage";
    } else service = afterStep(service, step, stateOf(service, isDown));
  }
  return withOutcomes(service, stateOf(service, isDown));
}

function stateOf(service: Service, isDown: boolean) {
  const image = service.spec?.task?.container?.image ?? "";
  const hasTasks = service.spec?.replicated?.replicas !== 0;
  const isFailing = hasTasks && (isDown || image.startsWith("bad"));
  const isServing = hasTasks && !isFailing && image.startsWith("v");
  const recorded = currentRevisionOf(service).outcome;
  const unproven = isFailing ? "REVISION_FAILED" : recorded;
  const outcome = isServing || recorded === "REVISION_COMPLETED" ? "REVISION_COMPLETED" : unproven;
  return {
    outcome,
    scalingOutcome: isFailing && isScalingOpen(service) ? "REVISION_FAILED" : undefined,
    isServing: isServing || image === "bad-answers",
    isFailing,
    hasBadResponses: image === "bad-answers",
    isRollingOut: hasTasks && outcome !== "REVISION_COMPLETED",
    exitsCleanly: false,
  } as const;
}

function isScalingOpen({ revisionHistory }: Service): boolean {
  return revisionHistory?.lastScaling?.outcome === "REVISION_OPEN";
}

function afterStep(before: Service, step: Step, state: ReturnType<typeof stateOf>): Service {
  const service = withOutcomes(before, state);
  const spec = must(service.spec, "the spec");
  const task = must(spec.task, "the task's spec");
  if (typeof step === "number") {
    const scale = state.isRollingOut ? withScaledSpec : withUpdatedSpec;
    return scale(service, { ...spec, replicated: { replicas: step } }, state, write);
  }
  if (step.startsWith("rollback")) {
    const rollbackTo = Number(step.split(" ")[1] ?? 0);
    const { spec: restored, restores } = rollbackSpecOf(emptyState, service, { rollbackTo });
    return withRestoredSpec(service, restored, state, { ...write, restores });
  }
  if (step === "fail" || step === "abandon") {
    const asUpdate = step === "fail" ? { ...service, updateStatus: null } : service;
    const action = failUpdate(asUpdate, "ROLLBACK_UPDATE", { taskId: "task", atMs: 0 }, 0);
    if (step === "fail" && action.kind !== "rollBack") return service;
    assert.ok("status" in action);
    return must(withRevertedSpec(asUpdate, action.status, 0), "the reverted service");
  }
  const specs: Record<string, ServiceSpec> = {
    same: spec,
    restart: { ...spec, task: { ...task, forceUpdate: task.forceUpdate + 1 } },
    label: { ...spec, annotations: { name: "web", labels: { team: "shop" } } },
  };
  const next = specs[step] ?? version(step, spec.replicated?.replicas);
  return withUpdatedSpec(service, next, state, write);
}

const tenBad = Array.from({ length: 10 }, (_, at) => `bad${at}`);

table("the spec after these steps", (steps: Step[]) => describeSpec(afterSteps(steps).spec), {
  "undoes an update that succeeded": [["v1", "v2", "rollback"], "v1x3"],
  "toggles between healthy revisions": [["v1", "v2", "rollback", "rollback"], "v2x3"],
  "undoes the update after a rollback": [["v1", "v2", "rollback", "v3", "rollback"], "v1x3"],
  "passes restarts and unchanged writes": [["v1", "v2", "restart", "same", "rollback"], "v1x3"],
  "passes failed and unfinished updates": [["v1", "bad1", "slow", "bad2", "rollback"], "v1x3"],
  "passes them after a fix": [["v1", "bad1", "v2", "rollback"], "v1x3"],
  "passes more of them than are retained": [["v1", ...tenBad, "rollback"], "v1x3"],
  "does not pass a revision for later crashes": [["v1", "v2", "outage", "v3", "rollback"], "v2x3"],
  "keeps labels from an outage": [
    ["v1", "outage", "label", "v2", "rollback", "rollback 2"],
    "v1x3",
  ],
  "stays if a rollback is repeated": [["v1", "v2", "bad1", "rollback", "rollback"], "v2x3"],
  "stays after an automatic one": [["v1", "v2", "bad1", "fail", "rollback"], "v2x3"],
  "stays if the first one left a failing revision": [
    ["v1", "v2", "outage", "rollback", "recovery", "rollback"],
    "v1x3",
  ],
  "returns to that revision once the rollback has failed and an update follows": [
    ["v1", "v2", "outage", "rollback", "v3", "fail"],
    "v2x3",
  ],
  "stays after a failed restart": [["v1", "v2", "outage", "restart", "fail"], "v2x3"],
  "stays after that of an open revision": [["v1", 0, "v2", "restart", "fail"], "v2x0"],
  "undoes a failed update that was restarted": [["v1", "bad1", "restart", "fail"], "v1x3"],
  "undoes only the update that failed": [["v1", "v2", "outage", "v3", "fail"], "v2x3"],
  "tries an abandoned rollback again": [
    ["v1", "v2", "rollback", "outage", "abandon", "recovery", "rollback"],
    "v1x3",
  ],
  "undoes a scaling that succeeded": [["v1", "v2", 5, "rollback"], "v2x3"],
  "undoes that rollback": [["v1", "v2", 5, "rollback", "rollback"], "v2x5"],
  "passes a scaling during a failure": [["v1", "v2", "outage", 5, "rollback"], "v1x5"],
  "keeps the replicas of the incident": [["v1", "bad1", 5, "rollback"], "v1x5"],
  "starts tasks after scaling to 0": [["v1", "bad1", 0, "rollback"], "v1x3"],
  "passes a revision that failed after a scaling from 0": [
    ["v1", 0, "bad1", 2, "rollback"],
    "v1x2",
  ],
  "stays at 0 if it was updated there": [["v1", 0, "v2", "rollback"], "v1x0"],
  "may be a first revision that was replaced at once": [["slow", "v2", "rollback"], "slowx3"],
  "stays if there is only one revision": [["v1", "restart", "rollback"], "v1x3"],
  "is that of a chosen revision, with the present replicas": [
    ["v1", "bad1", "v2", 5, "rollback 2"],
    "bad1x5",
  ],
  "undoes such a choice": [["v1", "v2", "v3", "rollback 1", "rollback"], "v3x3"],
  "is refused for an unknown revision": [
    ["v1", "v2", "rollback 7"],
    refused(/has no revision 7; choose one of 1, 2$/),
  ],
  "is refused if nothing has worked before": [
    ["bad1", "v2", "rollback"],
    refused(/no earlier version that worked; .*skep service history/),
  ],
});

table(
  "the fallback of a rollback",
  (steps: Step[]) => describeSpec(afterSteps([...steps, "rollback"]).specHistory?.fallback),
  {
    "is a completed revision": [["v1", "v2"], "v2x3"],
    "is an unfinished one": [["v1", "slow"], "slowx3"],
    "is a failed one that serves": [["v1", "bad-answers"], "bad-answersx3"],
    "is no other failed one": [["v1", "bad1"], "none"],
    "is not needed for a scaling": [["v1", "v2", 5], "none"],
  },
);

function historyText(service: Service): string {
  return revisionsWithSpecs(service)
    .map(
      ({ number, spec, outcome }) =>
        `${number} ${spec?.task?.container?.image} ${outcome.slice(9)}`,
    )
    .join(", ")
    .toLowerCase();
}

table("the revisions", (steps: Step[]) => historyText(afterSteps(steps)), {
  "ignore scaling, restarts and unchanged writes": [["v1", 5, "restart", "same"], "1 v1 completed"],
  "include rollbacks": [["v1", "bad", "fail"], "1 v1 completed, 2 bad failed, 3 v1 completed"],
  "stay open without replicas": [["v1", 0, "v2"], "1 v1 completed, 2 v2 open"],
  "complete with a change that replaces no task": [
    ["v1", "outage", "label"],
    "1 v1 completed, 2 v1 completed",
  ],
  "ignore the pinning of a tag": [["v1", "v1:latest@sha256:1"], "1 v1:latest@sha256:1 completed"],
});

table(
  "a paused rollback returns to the revision that it undoes",
  (steps: Step[]) => {
    const service = afterSteps([...steps, "outage", "rollback"]);
    const pause = failUpdate(service, "PAUSE_UPDATE", { taskId: "task", atMs: 0 }, 0);
    assert.ok("status" in pause);
    return mayReturnToPrevious({ ...service, specHistory: null, updateStatus: pause.status });
  },
  {
    "if that has crashed": [["v1", "bad"], true],
    "but not if it has answered with errors": [["v1", "bad-answers"], false],
  },
);

describe("a long history", () => {
  it("retains ten revisions, the target among them", () => {
    const numbers = revisionsWithSpecs(afterSteps(["v1", "v2", ...tenBad])).map(
      (one) => one.number,
    );
    assert.deepEqual(numbers, [2, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  });

  it("refuses a rollback whose rights were checked for another target", () => {
    const request = { authorizedTarget: 2 };
    assert.throws(
      () => rollbackSpecOf(emptyState, afterSteps(["v1", "v2"]), request),
      /out of sequence/,
    );
  });
});

const failedUpdate = { updateStatus: { state: "UPDATE_PAUSED" } } as const;
const stable = { outcome: "SPEC_STABLE", previousOutcome: "SPEC_STABLE" } as const;

table(
  "the history of a service that was stored without revisions, and its rollback",
  (given: ServiceInput) => {
    const service = aService({ spec: version("v2"), previousSpec: version("v1"), ...given });
    return `${historyText(service)}: ${describeSpec(rollbackSpecOf(emptyState, service).spec)}`;
  },
  {
    "after an update by 0.6.0": [
      { updateStatus: { state: "UPDATE_COMPLETED" } },
      "1 v1 open, 2 v2 completed: v1x3",
    ],
    "after one by 0.7.0": [{ specHistory: stable }, "1 v1 completed, 2 v2 completed: v1x3"],
    "in a pause": [failedUpdate, "1 v1 open, 2 v2 failed: v1x3"],
    "after a scaling": [
      { specHistory: stable, previousSpec: version("v2", 1) },
      "1 v2 completed: v2x1",
    ],
    "after a rollback from a failed update": [
      {
        specHistory: { ...stable, previousOutcome: "SPEC_FAILED" },
        updateStatus: { state: "ROLLBACK_COMPLETED" },
      },
      "1 v1 failed, 2 v2 completed: v2x3",
    ],
    "without an update": [{ previousSpec: null }, refused(/does not have a previous spec/)],
  },
);
