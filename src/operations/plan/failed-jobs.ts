import { isUpdatePaused } from "../../api/wire/reasons.ts";
import { isJob } from "../../api/wire/service.ts";
import type { ServiceStep, StackPlan } from "../../project/plan/plan-stack.ts";
import { isScheduled } from "../../project/values/skep-labels.ts";
import type { OperationSession } from "../session.ts";

/**
 * Marks the unchanged jobs that have failed permanently, which a deploy runs again. A service whose completion others
 * wait for counts as a job.
 */
export async function withFailedJobs(
  { client }: OperationSession,
  plan: StackPlan,
): Promise<StackPlan> {
  const awaited = plan.services
    .flatMap(({ dependsOn }) => dependsOn)
    .filter(({ condition }) => condition === "service_completed_successfully")
    .map(({ service }) => service);
  const services: ServiceStep[] = [];
  for (const step of plan.services) {
    const { name, present, changes } = step;
    const isUnchangedJob =
      changes.length === 0 && (canFailPermanently(step) || awaited.includes(name));
    const job =
      isUnchangedJob && present && (await client.services.inspect(present.ID, { status: true }));
    const hasFailed =
      job &&
      (job.Standing?.State === "failed" || job.Standing?.GivenUpTaskID || isUpdatePaused(job));
    services.push(hasFailed ? { ...step, runsAgain: true } : step);
  }
  return { ...plan, services };
}

/** Whether the service is a job that a deployment starts, and whose attempts are limited. */
export function canFailPermanently({ spec }: Pick<ServiceStep, "spec">): boolean {
  const { Condition, MaxAttempts = 0 } = spec.TaskTemplate.RestartPolicy ?? {};
  return isJob(spec) && !isScheduled(spec.Labels) && (Condition === "none" || MaxAttempts > 0);
}
