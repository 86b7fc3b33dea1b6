import type { RevisionCause } from "../../../../src/gen/skep/RevisionCause.ts";
import type { RevisionOutcome } from "../../../../src/gen/skep/RevisionOutcome.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { UpdateState } from "../../../../src/gen/skep/UpdateState.ts";
import { assessSlots } from "../../../../src/manager/orchestrator/revisions/outcome.ts";
import {
  mayReturnToPrevious,
  planRecovery,
  recoveryStateOf,
} from "../../../../src/manager/orchestrator/revisions/recovery.ts";
import { planUpdate } from "../../../../src/manager/orchestrator/updates/update.ts";
import { aServiceSpec } from "../../../support/fakes/builders.ts";
import { table } from "../../../support/tables.ts";
import {
  atHundred,
  attempts,
  ended,
  inWords,
  next,
  old,
  seen,
  staged,
  updateWith,
} from "./slot-scenes.ts";

/** The update's state and reason, and the current revision's cause and outcome. */
type Given = [UpdateState, string, RevisionCause, RevisionOutcome, ServiceInput?];

const withData = aServiceSpec({
  task: { container: { mounts: [{ type: "VOLUME", source: "data", target: "/data" }] } },
});
const currentRuns = [next(1)];
const previousRuns = [
  next(1, ended("FAILED", 62, 61)),
  old(1, { meta: { createdAt: { seconds: 80 } } }, seen("RUNNING", 81)),
];
const crashLoop = attempts(ended("FAILED", 70, 69), ended("FAILED", 98, 97));

function stage(
  [state, kind, cause, outcome, more]: Given,
  tasks = currentRuns,
  previousSpec = aServiceSpec(),
) {
  const revisions = [
    { number: 1, spec: previousSpec, cause: "CAUSE_ROLLBACK" as const },
    { number: 2, cause, outcome },
  ];
  const service = {
    ...updateWith({ state, reason: kind === "" ? null : { kind } }),
    previousSpec,
    revisionHistory: { revisions, previous: 1, target: 1 },
    ...more,
  };
  return staged({ tasks, spec: { replicated: { replicas: 1 } }, service });
}

/**
 * The state; whether the previous revision gets turns without data and with data; and what Skep does if the current
 * revision runs, if the previous one does, and in a crash loop.
 */
function recoveryOf(given: Given): [string, boolean[], string[]] {
  const turns = [aServiceSpec(), withData].map((spec) =>
    mayReturnToPrevious(stage(given, [], spec).service),
  );
  const plans = [currentRuns, previousRuns, crashLoop].map((tasks) => {
    const { service, slots } = stage(given, tasks);
    return inWords(planRecovery(service, slots, atHundred.nowMs));
  });
  return [recoveryStateOf(stage(given).service), turns, plans];
}

const [failed, completed] = ["REVISION_FAILED", "REVISION_COMPLETED"] as const;
const abandoned = "CAUSE_ABANDONED_ROLLBACK";
const nothing = ["", "", ""];

table("the recovery", recoveryOf, {
  "of a requested pause": [
    ["UPDATE_PAUSED", "on-request", "CAUSE_UPDATE", "REVISION_OPEN"],
    ["none", [false, false], nothing],
  ],
  "of a failed update": [
    ["UPDATE_PAUSED", "task-failed", "CAUSE_UPDATE", failed],
    ["update paused", [true, false], nothing],
  ],
  "of a failed restart": [
    ["UPDATE_PAUSED", "task-failed", "CAUSE_UPDATE", completed],
    ["restart paused", [false, false], ["UPDATE_COMPLETED", "", ""]],
  ],
  "of a rollback from a revision that worked": [
    [
      "ROLLBACK_PAUSED",
      "task-failed",
      "CAUSE_ROLLBACK",
      failed,
      { specHistory: { fallback: aServiceSpec() } },
    ],
    ["rollback awaits fallback", [false, false], ["setSpecHistory", "rollBack", "rollBack"]],
  ],
  "of a requested rollback": [
    ["ROLLBACK_PAUSED", "task-failed", "CAUSE_ROLLBACK", failed],
    ["rollback paused", [true, true], ["", "retryRollback", ""]],
  ],
  "of an automatic rollback": [
    ["ROLLBACK_PAUSED", "task-failed", "CAUSE_AUTOMATIC_ROLLBACK", failed],
    ["rollback paused", [true, true], ["", "retryRollback", ""]],
  ],
  "of a rollback that has had its retry": [
    [
      "ROLLBACK_PAUSED",
      "task-failed",
      "CAUSE_ROLLBACK",
      failed,
      { specHistory: { followsFailure: true } },
    ],
    ["retried rollback paused", [true, true], nothing],
  ],
  "of a fallback that fails too": [
    ["ROLLBACK_PAUSED", "task-failed", abandoned, failed],
    ["fallback paused", [true, true], nothing],
  ],
  "of an abandoned rollback": [
    ["ROLLBACK_COMPLETED", "rollback-failed", abandoned, completed],
    ["rollback abandoned", [false, false], ["", "", "ROLLBACK_PAUSED"]],
  ],
  "of one that was paused again": [
    ["ROLLBACK_PAUSED", "task-failed", abandoned, completed],
    ["abandoned rollback paused", [true, false], ["ROLLBACK_COMPLETED", "", ""]],
  ],
});

table(
  "a failed revision whose tasks all run",
  ([state, kind, cause]: [UpdateState, string, RevisionCause]) => {
    const { service, slots } = stage([state, kind, cause, failed]);
    const { actions } = planUpdate(service, slots, () => true, atHundred);
    return [inWords(actions), assessSlots(service, slots, atHundred.nowMs).outcome];
  },
  {
    "completes after a resume": [
      ["UPDATING", "", "CAUSE_UPDATE"],
      ["UPDATE_COMPLETED", completed],
    ],
    "completes after the resume of a rollback": [
      ["ROLLBACK_STARTED", "", "CAUSE_ROLLBACK"],
      ["ROLLBACK_COMPLETED", completed],
    ],
    "completes after a request to roll back": [
      ["ROLLBACK_STARTED", "on-request", "CAUSE_ROLLBACK"],
      ["ROLLBACK_COMPLETED", completed],
    ],
    "stays failed in its pause": [
      ["UPDATE_PAUSED", "task-failed", "CAUSE_UPDATE"],
      ["", failed],
    ],
    "pauses again after Skep's own retry": [
      ["ROLLBACK_STARTED", "task-failed", "CAUSE_ROLLBACK"],
      ["ROLLBACK_PAUSED", failed],
    ],
    "stays failed as a fallback": [
      ["ROLLBACK_STARTED", "rollback-failed", abandoned],
      ["ROLLBACK_COMPLETED", failed],
    ],
  },
);
