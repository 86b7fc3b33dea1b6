import type { TaskWaits } from "../../../../gen/skep/TaskWaits.ts";
import type { TrafficCount } from "../../../../gen/skep/TrafficCount.ts";
import type { Visit } from "../../../../gen/skep/Visit.ts";
import type { Sample } from "../proxy/plans/samples.ts";

/** Estimates per-client counts by splitting each task's successes and errors in proportion to the samples. */
export function readVisits(
  samples: readonly Sample[],
  counts: readonly TrafficCount[],
  waits: readonly TaskWaits[],
): Visit[] {
  const visits = new Map<string, Visit>();
  for (const { taskId, client, request } of samples) {
    const { requests = 0, errors = 0 } = counts.find(({ id }) => id === taskId) ?? {};
    const { dropped = 0 } = waits.find(({ id }) => id === taskId) ?? {};
    // Only the sample of an error names its request.
    const isError = request !== "";
    const sameOutcome = samples.filter(
      (sample) => sample.taskId === taskId && (sample.request !== "") === isError,
    );
    const outcomeTotal = isError ? errors + dropped : requests - errors;
    const key = `${taskId} ${client} ${request}`;
    const visit = visits.get(key) ?? { taskId, client, failedRequest: request, answers: 0 };
    visit.answers += outcomeTotal / sameOutcome.length;
    if (visit.answers > 0) visits.set(key, visit);
  }
  return [...visits.values()];
}
