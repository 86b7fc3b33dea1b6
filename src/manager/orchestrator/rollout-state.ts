import type { RevisionOutcome } from "../../gen/skep/RevisionOutcome.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isJob } from "../../model/service-mode.ts";
import { currentRevisionOf } from "../../model/specs/revisions.ts";
import type { StoreView } from "../../store/store-view.ts";
import { createContainerMatcher } from "./dirty.ts";
import { findPermanentlyFailedTask } from "./modes/job-failure.ts";
import { splitByIteration } from "./modes/replicated-job.ts";
import { type NodeList, nodesOf } from "./node-list.ts";
import { assessSlots, nextOutcome, type RolloutState } from "./revisions/outcome.ts";
import { slotKeysOf, slotsOf } from "./slots.ts";
import { isComplete, isLive } from "./task-queries.ts";

/** The state of the rollout of a service's current revision, for any mode of service. */
export function rolloutStateOf(view: StoreView, service: Service, nowMs: number): RolloutState {
  const [tasks, nodes] = [view.tasksOfService(service.id), nodesOf(view)];
  if (!isJob(service))
    return assessSlots(service, slotsOf(service, tasks, nodes, slotKeysOf(service)), nowMs);
  const outcome = jobOutcomeOf(service, tasks, nodes);
  // A rollback leaves its status in a job, although jobs have no rolling update.
  return { ...assessSlots(service, [], nowMs), outcome, isRollingOut: false };
}

// A job's spec can change without a new run, so the run only counts if it has the current container.
function jobOutcomeOf(job: Service, tasks: readonly Task[], nodes: NodeList): RevisionOutcome {
  const run = splitByIteration(job, tasks).current.filter(createContainerMatcher(job.spec));
  const hasFailed = findPermanentlyFailedTask(job, run, nodes) !== undefined;
  const hasPassed = !hasFailed && run.some(isComplete) && !run.some(isLive);
  return nextOutcome(currentRevisionOf(job).outcome, hasPassed, hasFailed);
}
