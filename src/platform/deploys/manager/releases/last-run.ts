import type { Service } from "../../../../gen/skep/Service.ts";
import { restartPolicyOf } from "../../../../model/defaults.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { isJob } from "../../../../model/service-mode.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { desiredSlots } from "../../../monitoring/manager/service-status/desired-slots.ts";
import { type Rollout, rolloutOf } from "../../../monitoring/manager/service-status/rollout.ts";

/**
 * The service's rollout progress for the purposes of a deploy. Scheduled jobs have no slots, since a deploy does not
 * run them.
 */
export function lastRunOf(view: StoreView, service: Service): Rollout {
  return rolloutOf(view, service, deployedSlots(view, service), Number.POSITIVE_INFINITY);
}

/** Whether a service has ended like a script, and will not be restarted. */
export function hasRunToEnd(view: StoreView, service: Service): boolean {
  if (isJob(service) || restartPolicyOf(service.spec?.task ?? null).condition === "RESTART_ANY")
    return false;
  if (service.lastRun) return true;
  const { completed, wanted } = lastRunOf(view, service);
  return wanted > 0 && completed >= wanted;
}

function deployedSlots(view: StoreView, service: Service) {
  return scheduleOf(service) === undefined ? desiredSlots(view, service) : { slots: [], wanted: 0 };
}
