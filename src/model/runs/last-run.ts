import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { restartPolicyOf } from "../defaults.ts";
import { isRouted } from "../routes/service-routes.ts";
import { isGlobalJob } from "../service-mode.ts";
import { revisionHistoryOf } from "../specs/revisions.ts";
import { sameContainer } from "../specs/same-specs.ts";

export const awaitsRunText = "the spec is stored, and applies from the next run on";

/** The spec that the service's tasks are made from. It differs from `spec` after a write that asked for no run. */
export function specOfRun({ lastRun, spec }: Service): ServiceSpec | null {
  return lastRun?.spec ?? spec;
}

/** The service as its tasks see it. It must not be stored. */
export function withSpecOfRun(service: Service): Service {
  return service.lastRun?.spec ? { ...service, spec: service.lastRun.spec } : service;
}

export function withoutLastRun(service: Service): Service {
  // `_lastRun` is protobuf's presence marker for the field.
  const { lastRun: _dropped, _lastRun, ...rest } = service;
  return rest;
}

/** Whether the service is a global job whose container differs from that of its last run, as after a rollback. */
export function isRolledBackGlobalJob(service: Service): boolean {
  return isGlobalJob(service) && !sameContainer(specOfRun(service)?.task, service.spec?.task);
}

/** Whether a rolled-back global job has made the task for a node that its last run had not reached. It is in no run. */
export function isTaskOfRestoredSpec(service: Service, task: Task): boolean {
  return isRolledBackGlobalJob(service) && sameContainer(task.spec, service.spec?.task);
}

/** Why the service's last run was cancelled, or "". */
export function cancellationOf({ lastRun }: Service): string {
  return lastRun?.cancellation ?? "";
}

/** Whether a task of the spec that exits with 0 has done its work. A service with a route is never meant to end. */
export function mayRunOnce(spec: ServiceSpec | null): boolean {
  return restartPolicyOf(spec?.task ?? null).condition !== "RESTART_ANY" && !isRouted(spec);
}

/** Whether the revision with this number and spec was seen to exit with 0 for good, like a script. */
export function ranToEnd(service: Service, number: number, spec: ServiceSpec | null): boolean {
  const revision = revisionHistoryOf(service).revisions.find((one) => one.number === number);
  return revision?.outcome === "REVISION_COMPLETED" && revision.expectsExit && mayRunOnce(spec);
}
