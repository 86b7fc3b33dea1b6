import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { UpdateConfig } from "../../../gen/skep/UpdateConfig.ts";
import {
  restartPolicyOf,
  stopGracePeriodMs,
  type UpdateConfigValues,
  updateConfigOf,
  updateValues,
} from "../../../model/defaults.ts";
import { scheduledRestarts, scheduleOf } from "../../../model/job-schedule.ts";
import { rollbackSettings } from "../../../model/rollback-settings.ts";
import { toDuration } from "../../../model/time.ts";

/**
 * Fills in the default values of a service spec (`?insertDefaults=true`). Some depend on the leader's classification,
 * which a request lacks, so two specs can be compared only with the defaults of the same `stored` one.
 */
export function withDefaults(spec: ServiceSpec, stored: ServiceSpec): ServiceSpec {
  const { task } = spec;
  const database = stored.task?.database ?? null;
  // A scheduled job has a default restart policy of its own.
  const restart =
    scheduleOf({ spec }) && !task?.restart ? scheduledRestarts : restartPolicyOf(task);
  return {
    ...spec,
    task: task && {
      ...task,
      container: task.container && {
        ...task.container,
        stopGracePeriod: toDuration(stopGracePeriodMs({ ...task, database })),
        dns: task.container.dns ?? { nameservers: [], search: [], options: [] },
      },
      resources: {
        limits: task.resources?.limits ?? noResources(),
        reservations: task.resources?.reservations ?? noResources(),
      },
      restart: {
        condition: restart.condition,
        delay: toDuration(restart.delayMs),
        maxAttempts: restart.maxAttempts,
        window: restart.windowMs === 0 ? null : toDuration(restart.windowMs),
      },
      placement: task.placement ?? {
        constraints: [],
        preferences: [],
        platforms: [],
        maxReplicasPerNode: 0,
      },
    },
    update: updateConfig(updateConfigOf({ spec })),
    rollback: updateConfig(updateValues(rollbackSettings(spec, null))),
    endpoint: spec.endpoint ?? { mode: "VIP", ports: [] },
  };
}

function updateConfig(values: UpdateConfigValues): UpdateConfig {
  return {
    parallelism: values.parallelism,
    delay: toDuration(values.delayMs),
    failureAction: values.failureAction,
    monitor: toDuration(values.monitorMs),
    maxFailureRatio: values.maxFailureRatio,
    order: values.order,
  };
}

function noResources() {
  return { nanoCpus: 0, memoryBytes: 0, pids: 0, generic: [] };
}
