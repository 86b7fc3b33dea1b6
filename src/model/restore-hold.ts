import type { Service } from "../gen/skep/Service.ts";
import { scheduleOf } from "./job-schedule.ts";

// A swarm that was restored from a backup cannot know that the original is gone. Until a user resumes it, its jobs start
// only on request, and it does not call the URLs of the original's webhook (decision 0232).

/** Whether the job's current run is the one from the backup, and so gets no tasks. */
export function isRunHeld({ hold, jobStatus }: Service): boolean {
  return hold?.iteration === (jobStatus?.jobIteration?.index ?? 0);
}

/** Whether the hold keeps anything of the job from starting. */
export function isJobHeld(job: Service): boolean {
  return Boolean(job.hold) && (isRunHeld(job) || scheduleOf(job) !== undefined);
}
