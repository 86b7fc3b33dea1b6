import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { replacesAllAtOnce, updateConfigOf } from "../../../model/defaults.ts";
import { traefikSendsToTasks } from "../../../model/networks/balancer-labels.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameTaskSpec } from "../../../model/specs/same-specs.ts";

/**
 * Warns if an update would briefly leave Traefik without backends for the service. The warning is given when a spec
 * first has this gap, and on each update that replaces the tasks.
 */
export function proxyGapWarnings(spec: ServiceSpec, before: ServiceSpec | null): string[] {
  const alreadyWarned = before !== null && hasGap(before) && sameTaskSpec(before.task, spec.task);
  if (!hasGap(spec) || alreadyWarned) return [];
  return [
    `service ${spec.annotations?.name} has Traefik's labels, and an update stops all its tasks before new ones run: requests fail until Traefik's next poll, up to 15 s after that; use the update order start-first, or more replicas than an update replaces at a time`,
  ];
}

function hasGap(spec: ServiceSpec): boolean {
  return traefikSendsToTasks(spec.annotations?.labels ?? {}) && stopsAllAtOnce(spec);
}

/** Whether an update leaves the service without a running task for a moment. */
export function stopsAllAtOnce(spec: ServiceSpec): boolean {
  if (isJob({ spec })) return false;
  const { order, parallelism } = updateConfigOf({ spec });
  return order === "STOP_FIRST" && replacesAllAtOnce({ spec }, parallelism);
}
