import { isDeepStrictEqual } from "node:util";
import { scheduleIn } from "../../api/syntax/service-labels.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { serviceNameOf } from "../names.ts";
import type { FileStep, ServiceStep, StackPlan } from "../plan/plan-stack.ts";
import { fileRequests, networkRequests } from "../specs/stack-objects.ts";
import type { ChangeReading, Obstacle } from "./read-change.ts";

/** What a change of variables does to a running stack. */
export interface ChangedPart {
  /** It has only the services, networks, secrets and configs that change. */
  readonly plan: StackPlan;
  /** The services with a profile that would change, but must not do their work again unasked. */
  readonly skipped: readonly string[];
}

/** Pure: the part of a plan that the new values cause. */
export function changedPart(
  stack: string,
  plan: StackPlan,
  { before, after, withProfile }: Pick<ChangeReading, "before" | "after" | "withProfile">,
): ChangedPart | Obstacle {
  const changedFiles = (kind: "secrets" | "configs") =>
    plan[kind].filter(({ request }) => isNew(request, fileRequests(stack, before[kind])));
  const [secrets, configs] = [changedFiles("secrets"), changedFiles("configs")];
  const services: ServiceStep[] = [];
  const skipped: string[] = [];
  for (const step of plan.services) {
    const { name, present, changes } = step;
    if (!present || (changes.length === 0 && !usesAny(step, secrets, configs))) continue;
    const key = withProfile.find((one) => serviceNameOf(stack, one) === name);
    if (key !== undefined && wouldRunAgain(present)) skipped.push(key);
    else if (present.Stopped)
      return { obstacle: `service ${name} is stopped, and a release would start it` };
    // The leader keeps the dependencies of the release.
    else services.push({ ...step, dependsOn: [] });
  }
  const networks = networkRequests(stack, after).filter((request) =>
    isNew(request, networkRequests(stack, before)),
  );
  return { plan: { ...plan, services, secrets, configs, networks }, skipped };
}

function isNew<T>(request: T, earlier: readonly T[]): boolean {
  return !earlier.some((one) => isDeepStrictEqual(one, request));
}

function usesAny(
  { spec }: ServiceStep,
  secrets: readonly FileStep[],
  configs: readonly FileStep[],
): boolean {
  const { Secrets = [], Configs = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  return (
    secrets.some(({ request }) => Secrets.some(({ SecretName }) => SecretName === request.Name)) ||
    configs.some(({ request }) => Configs.some(({ ConfigName }) => ConfigName === request.Name))
  );
}

// A rollback runs no work again by itself, and its services come without a status.
function wouldRunAgain({ Spec, Stopped, ServiceStatus }: ServiceJson): boolean {
  if (ServiceStatus === undefined) return false;
  if (Stopped) return true;
  if (Spec.Mode.ReplicatedJob ?? Spec.Mode.GlobalJob)
    return scheduleIn(Spec.Labels).cron === undefined;
  const { Condition = "any" } = Spec.TaskTemplate.RestartPolicy ?? {};
  return Condition === "none" || (Condition === "on-failure" && ServiceStatus.RunningTasks === 0);
}
