import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../../gen/skep/TaskSpec.ts";
import { fileTables, withFileIds } from "../../../manager/common/file-references.ts";
import { specVersionOf } from "../../../manager/orchestrator/task-facts.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameContainer } from "../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { type Rollout, rolloutOf } from "../standing/rollout.ts";
import { wantedSlots } from "../standing/wanted-slots.ts";

/** Pure: how far a service has come, as a deploy sees it. That does not start a job with a schedule. */
export function lastRunOf(view: StoreView, service: Service): Rollout {
  return rolloutOf(view, service, deployedSlots(view, service), Number.POSITIVE_INFINITY);
}

/** Pure: whether a service has ended with exit code 0 like a script, and is not restarted. */
export function hasRunToEnd(view: StoreView, service: Service): boolean {
  if (isJob(service) || restartPolicyOf(service.spec?.task ?? null).condition === "RESTART_ANY")
    return false;
  const { completed, wanted } = lastRunOf(view, service);
  return wanted > 0 && completed >= wanted;
}

/** Pure: whether the last run completed with another container than the spec has, as after a rollback. */
export function ranOtherSpec(view: StoreView, service: Service): boolean {
  const { spec } = service;
  const withoutVersions = (task: TaskSpec | null) =>
    spec &&
    fileTables.reduce((rest, table) => withFileIds(rest, table, () => ""), { ...spec, task }).task;
  return deployedSlots(view, service).slots.some(({ tasks, finished }) => {
    const last = tasks.at(-1);
    if (!finished || last?.status?.state !== "COMPLETE") return false;
    // A rotated secret gives a job a new spec version, and is no reason for a run.
    return specVersionOf(last) === specVersionOf(service)
      ? !sameContainer(last.spec, spec?.task)
      : !sameContainer(withoutVersions(last.spec), withoutVersions(spec?.task ?? null));
  });
}

/** Pure: whether none of the service's tasks runs or is about to. */
export function isAtRest(view: StoreView, service: Service): boolean {
  return deployedSlots(view, service).slots.every(({ finished }) => finished);
}

/** Pure: the spec for a job that goes back without a run. Other replicas or nodes would start or stop tasks, so those stay. */
export function withPresentRun({ spec: present }: Service, spec: ServiceSpec): ServiceSpec {
  if (present?.replicatedJob && spec.replicatedJob)
    return { ...spec, replicatedJob: present.replicatedJob };
  if (!present?.globalJob || !spec.task) return spec;
  return { ...spec, task: { ...spec.task, placement: present.task?.placement ?? null } };
}

function deployedSlots(view: StoreView, service: Service) {
  return scheduleOf(service) === undefined ? wantedSlots(view, service) : { slots: [], wanted: 0 };
}
