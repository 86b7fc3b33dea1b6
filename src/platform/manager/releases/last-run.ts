import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { TaskSpec } from "../../../gen/skep/TaskSpec.ts";
import { fileTables, withFileIds } from "../../../manager/common/file-references.ts";
import { specVersionOf } from "../../../manager/orchestrator/task-queries.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameContainer } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { desiredSlots } from "../service-health/desired-slots.ts";
import { type Rollout, rolloutOf } from "../service-health/rollout.ts";

/**
 * The service's rollout progress for the purposes of a deploy. Scheduled jobs have no slots, since a deploy does not
 * run them.
 */
export function lastRunOf(view: StoreView, service: Service): Rollout {
  return rolloutOf(view, service, deployedSlots(view, service), Number.POSITIVE_INFINITY);
}

/** Whether a service has exited with code 0, like a script, and will not be restarted. */
export function hasRunToEnd(view: StoreView, service: Service): boolean {
  if (isJob(service) || restartPolicyOf(service.spec?.task ?? null).condition === "RESTART_ANY")
    return false;
  const { completed, wanted } = lastRunOf(view, service);
  return wanted > 0 && completed >= wanted;
}

/**
 * Whether the last completed run used a different container spec than the current one, for example after a rollback.
 */
export function ranOtherSpec(view: StoreView, service: Service): boolean {
  const { spec } = service;
  // Blanks the ids of secrets and configs, so that their versions are not compared.
  const withoutFileIds = (task: TaskSpec | null) =>
    spec &&
    fileTables.reduce((rest, table) => withFileIds(rest, table, () => ""), { ...spec, task }).task;
  return deployedSlots(view, service).slots.some(({ tasks, finished }) => {
    const last = tasks.at(-1);
    if (!finished || last?.status?.state !== "COMPLETE") return false;
    // Rotating a secret gives a job a new spec version, but must not trigger a run.
    return specVersionOf(last) === specVersionOf(service)
      ? !sameContainer(last.spec, spec?.task)
      : !sameContainer(withoutFileIds(last.spec), withoutFileIds(spec?.task ?? null));
  });
}

/** The newest task of each slot of the service's last run. */
export function lastTasksOf(view: StoreView, service: Service): Task[] {
  return deployedSlots(view, service).slots.flatMap(({ tasks }) => tasks.at(-1) ?? []);
}

/** Whether none of the service's tasks is running or about to run. */
export function isAtRest(view: StoreView, service: Service): boolean {
  return deployedSlots(view, service).slots.every(({ finished }) => finished);
}

/**
 * The spec for reverting a job without running it. Preserves the current replicas or placement, since changing them
 * would start or stop tasks.
 */
export function withCurrentRun({ spec: current }: Service, spec: ServiceSpec): ServiceSpec {
  if (current?.replicatedJob && spec.replicatedJob)
    return { ...spec, replicatedJob: current.replicatedJob };
  if (!current?.globalJob || !spec.task) return spec;
  return { ...spec, task: { ...spec.task, placement: current.task?.placement ?? null } };
}

function deployedSlots(view: StoreView, service: Service) {
  return scheduleOf(service) === undefined ? desiredSlots(view, service) : { slots: [], wanted: 0 };
}
