import type { Task } from "../../../gen/skep/Task.ts";
import { failedRequestsText, straysOf, withoutStrays } from "./strays.ts";
import type { TaskAnswers } from "./task-answers.ts";
import type { Second } from "./verdict.ts";

/** A client that the old version fails this often is no measure for the new one either. */
const oldStrayShare = 0.5;

/** The answers by which a version is judged. */
export interface CountedAnswers {
  /** Without the errors of strays. */
  secondsOf(taskId: string): readonly Second[];
  /** Whether a stray was served by the old version, or is new. */
  readonly hasNewStrays: boolean;
  /** Continues a verdict. */
  failedRequests(): string;
}

/** Pure: leaves out the same clients on both sides. Answers to Skep's GET count up to the age `probeAgeMs`. */
export function countedAnswers(
  answers: Pick<TaskAnswers, "secondsOf" | "visitorsOf" | "probesOf">,
  fresh: readonly Task[],
  old: readonly Task[],
  probeAgeMs: number,
): CountedAnswers {
  const visitorsOf = (tasks: readonly Task[]) => tasks.map(({ id }) => answers.visitorsOf(id));
  const probes = fresh.flatMap(({ id }) => answers.probesOf(id, probeAgeMs));
  const known = straysOf(visitorsOf(old), [], oldStrayShare);
  const added = straysOf(visitorsOf(fresh), probes).filter((id) => !known.includes(id));
  const strays = [...known, ...added];
  return {
    secondsOf: (id) => withoutStrays(answers.secondsOf(id), answers.visitorsOf(id), strays),
    hasNewStrays: added.length > 0,
    failedRequests: () => failedRequestsText(visitorsOf(fresh), strays),
  };
}
