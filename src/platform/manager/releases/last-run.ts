import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { restartPolicyOf } from "../../../model/defaults.ts";
import { scheduleOf } from "../../../model/job-schedule.ts";
import { isJob } from "../../../model/service-mode.ts";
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
