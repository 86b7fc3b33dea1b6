import {
  databaseJson,
  type ServiceHealthJson,
  type ServiceJson,
  type ServiceSpecJson,
  type UpdateStatusJson,
} from "../../../api/wire/service.ts";
import type { Endpoint } from "../../../gen/skep/Endpoint.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceCounts } from "../../../gen/skep/ServiceCounts.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { ServiceStanding } from "../../../gen/skep/ServiceStanding.ts";
import { databaseOf } from "../../../model/database.ts";
import { taskStorageSpecOf } from "../../../model/handover/storages.ts";
import { nextRunMs, scheduledUntilMs, scheduleOf } from "../../../model/job-schedule.ts";
import { shownUpdateState, updateReasonOf } from "../../../model/reasons.ts";
import { awaitsRunText } from "../../../model/runs/last-run.ts";
import { isJob } from "../../../model/service-mode.ts";
import { specAfterRollback } from "../../../model/specs/revisions.ts";
import { awaitsFallback } from "../../../model/specs/spec-history.ts";
import { toTimestamp } from "../../../model/time.ts";
import { databaseHostPathsOf } from "../../../platform/storage/model/database-storage.ts";
import { objectJson } from "../fields/common.ts";
import { nameFor, updateStateNames } from "../fields/enum-names.ts";
import { omitEmpty, omitUndefined } from "../fields/omit-empty.ts";
import type { SwapForm } from "../fields/swap.ts";
import { timestampJson } from "../fields/time.ts";
import { autoscaleJson } from "./autoscale.ts";
import { blockerField } from "./blocker.ts";
import { endpointSpecJson, portJson } from "./endpoint.ts";
import { withDefaults } from "./service-defaults.ts";
import { serviceSpecJson } from "./service-spec.ts";

export interface ServiceJsonOptions {
  /** The numbers of tasks for ServiceStatus, which is otherwise omitted. */
  readonly counts?: ServiceCounts | undefined;
  /** Whether the specs are shown with the default values filled in. */
  readonly insertsDefaults?: boolean;
  readonly swapForm?: SwapForm;
}

/** Docker's JSON of a service. */
export function serviceJson(service: Service, options: ServiceJsonOptions = {}): ServiceJson {
  const { counts, insertsDefaults, swapForm } = options;
  const specJson = (spec: ServiceSpec) =>
    serviceSpecJson(insertsDefaults ? withDefaults(spec, spec) : spec, swapForm);
  // Without a target, the spec before the current one is shown, and marked as failed.
  const target = specAfterRollback(service);
  const previousSpec = target ?? service.previousSpec;
  return {
    ...objectJson(service.id, service.meta),
    Spec: service.spec === null ? emptySpec : specJson(service.spec),
    ...(previousSpec && { PreviousSpec: specJson(previousSpec) }),
    Endpoint: service.endpoint === null ? { Spec: {} } : endpointJson(service.endpoint),
    ...omitUndefined({
      UpdateStatus: updateStatusJson(service),
      PreviousSpecFailed: previousSpec && !target ? true : undefined,
      Rebalancing: service.rebalancing ? true : undefined,
      Stopped: service.stopped ? true : undefined,
      Autoscale: autoscaleJson(service),
      Database: { ...databaseJson(databaseOf(service.spec)), ...databasePathsJson(service) },
      ServiceStatus: counts && {
        RunningTasks: counts.runningTasks,
        DesiredTasks: counts.desiredTasks,
        CompletedTasks: counts.completedTasks,
      },
      Standing: counts?.standing ? standingJson(counts.standing) : undefined,
    }),
    ...(service.lastRun?.spec && { AwaitsRun: true }),
    ...(service.jobStatus && {
      JobStatus: {
        JobIteration: { Index: service.jobStatus.jobIteration?.index ?? 0 },
        LastExecution: timestampJson(service.jobStatus.lastExecution),
        ...omitUndefined({ NextExecution: nextExecutionJson(service) }),
      },
    }),
  };
}

function nextExecutionJson(service: Service): string | undefined {
  const schedule = service.stopped ? undefined : scheduleOf(service);
  const atMs = schedule && nextRunMs(schedule, scheduledUntilMs(service));
  return atMs === undefined ? undefined : timestampJson(toTimestamp(atMs));
}

const emptySpec: ServiceSpecJson = {
  Name: "",
  Labels: {},
  TaskTemplate: { ForceUpdate: 0 },
  Mode: {},
};

function endpointJson(endpoint: Endpoint): ServiceJson["Endpoint"] {
  return {
    Spec: endpoint.spec === null ? {} : endpointSpecJson(endpoint.spec),
    ...omitEmpty<ServiceJson["Endpoint"]>({
      Ports: endpoint.ports.map(portJson),
      VirtualIPs: endpoint.virtualIps.map(({ networkId, address }) => ({
        NetworkID: networkId,
        ...omitEmpty({ Addr: address }),
      })),
    }),
  };
}

/** `Standing` is Skep's summary of a service's health. It is not part of Docker's API. */
function standingJson(status: ServiceStanding): ServiceHealthJson {
  return {
    State: status.state,
    Serves: status.serves,
    Wanted: status.wanted,
    Ready: status.ready,
    Completed: status.completed,
    HasStarted: status.hasStarted,
    OnSchedule: status.isOnSchedule,
    Problem: status.problem,
    GivenUpTaskID: status.givenUpTaskId,
    Blocker: blockerField(status.blocker).Blocker ?? null,
  };
}

function updateStatusJson(service: Service): UpdateStatusJson | undefined {
  const status = service.updateStatus;
  const reason = updateReasonOf(service);
  const hasNone = status === null || status.state === "UPDATE_NONE";
  const isRolledBack = status?.state === "ROLLBACK_COMPLETED" && reason?.kind === "on-request";
  // In any other state, Docker's CLI waits for running tasks, which a write without a run never brings.
  if (service.lastRun?.spec && !isJob(service) && (hasNone || isRolledBack))
    return { State: "completed", Message: awaitsRunText };
  if (hasNone) return undefined;
  return omitUndefined({
    State: nameFor(updateStateNames, shownUpdateState(service)),
    StartedAt: status.startedAt === null ? undefined : timestampJson(status.startedAt),
    CompletedAt: status.completedAt === null ? undefined : timestampJson(status.completedAt),
    Message: status.message,
    AwaitsFallback: awaitsFallback(service) ? true : undefined,
    Reason: reason && { Kind: reason.kind, TaskID: reason.taskId, Detail: reason.detail },
  });
}

function databasePathsJson({ spec }: Service): { HostPaths?: string[] } {
  const paths = databaseHostPathsOf({ ...taskStorageSpecOf(spec), slot: 1 });
  return paths.length > 0 ? { HostPaths: paths } : {};
}
