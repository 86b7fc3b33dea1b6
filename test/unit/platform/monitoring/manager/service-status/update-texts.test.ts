import type { FailureInput } from "../../../../../../src/gen/skep/Failure.ts";
import type { UpdateStatusInput } from "../../../../../../src/gen/skep/UpdateStatus.ts";
import type { ServiceHealth } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import {
  endText,
  updateFaultText,
} from "../../../../../../src/platform/monitoring/manager/service-status/texts.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { type Parts, partOf, table } from "../../../../../support/tables.ts";
import { ago, task } from "../../../problems/manager/detection/tasks.ts";

const record = (taskId: string, seconds: number) => ({
  taskId,
  cause: `${taskId} crashed`,
  at: ago(seconds),
});
const badAnswers = { reason: { kind: "bad-answers", detail: "500" } };
const rolledBack = { updateFault: { kind: "rolled-back", taskId: "t1" } } as const;
const stuck = { updateFault: { kind: "stuck" }, ready: 1, wanted: 2 } as const;

table(
  "the sentence about an update",
  ([standing, status, ...records]: [Parts<ServiceHealth>, UpdateStatusInput, ...FailureInput[]]) =>
    updateFaultText(
      stateWith(),
      aService({
        updateStatus: { state: "UPDATING", message: "paused", startedAt: ago(0), ...status },
        failures: { records },
      }),
      partOf<ServiceHealth>(standing),
    ),
  {
    "is its message if a user holds it": [
      [{ updateFault: { kind: "held" } }, {}],
      "service web: paused",
    ],
    "says what it waits for": [
      [stuck, { reason: { detail: "a canary" } }],
      /does not go on: a canary$/,
    ],
    "counts the tasks if no cause is known": [
      [{ ...stuck, fault: { kind: "outage" } }, {}],
      /: 1 of 2 tasks are ready$/,
    ],
    "names a slot that was given up": [
      [{ ...stuck, fault: { kind: "replicas", cause: { kind: "given-up" } } }, {}],
      /a task was stopped, and its restart policy/,
    ],
    "quotes bad answers": [[rolledBack, badAnswers], /rolled back: task t1 answered 500$/],
    "blames no crash for bad answers": [
      [{ updateFault: { kind: "paused", taskId: "t1" } }, badAnswers, record("t2", 1)],
      "service web: paused; to complete it, run `skep service resume web --if-revision 1`",
    ],
    "quotes the record of a forgotten task": [
      [rolledBack, {}, record("t0", 9), record("t1", 5), record("t2", 1)],
      /: t1 crashed$/,
    ],
    "quotes another failure of that time": [[rolledBack, {}, record("t2", 1)], /: t2 crashed$/],
    "quotes no old failure": [[rolledBack, {}, record("t0", 900)], /rolled back$/],
  },
);

table(
  "the reason for the end of a task that was stopped",
  (err: string) => endText(task("SHUTDOWN", 0, err)),
  {
    "is its error": ["timed out", "timed out"],
    "is otherwise its node": ["", "its node was lost or drained"],
  },
);
