import { isJob } from "../../api/wire/service.ts";
import type { ServiceStep, StackPlan } from "../../project/plan/plan-stack.ts";
import { isScheduled } from "../../project/values/skep-labels.ts";
import type { OperationSession } from "../session.ts";
import { fetchConditionState } from "./wait-for-dependencies.ts";

/**
 * Marks unchanged jobs that have failed permanently, so that they run again. A service whose completion others wait for
 * counts as a job.
 */
export async function withFailedJobs(
  session: OperationSession,
  plan: StackPlan,
): Promise<StackPlan> {
  const completion = "service_completed_successfully";
  const awaited = plan.services
    .flatMap(({ dependsOn }) => dependsOn)
    .filter(({ condition }) => condition === completion)
    .map(({ service }) => service);
  const services: ServiceStep[] = [];
  for (const step of plan.services) {
    const { name, present: current, changes } = step;
    const isUnchangedJob =
      current !== undefined &&
      changes.length === 0 &&
      (canFailPermanently(step) || awaited.includes(name));
    // The state is "fulfilled", "waiting", or an object that describes the failure.
    const hasFailed =
      isUnchangedJob &&
      typeof (await fetchConditionState(session, current.ID, completion)) !== "string";
    services.push(hasFailed ? { ...step, runsAgain: true } : step);
  }
  return { ...plan, services };
}

/** Whether the service is a job that a deployment starts, and whose attempts are limited. */
export function canFailPermanently({ spec }: Pick<ServiceStep, "spec">): boolean {
  const { Condition, MaxAttempts = 0 } = spec.TaskTemplate.RestartPolicy ?? {};
  return isJob(spec) && !isScheduled(spec.Labels) && (Condition === "none" || MaxAttempts > 0);
}
