import { defined } from "../../base/defined.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { blocksMetadata } from "../../model/networks/cloud-metadata.ts";
import { isJob } from "../../model/service-mode.ts";
import { toTimestamp } from "../../model/time.ts";
import { managedVolumesOfSlot } from "../../model/volumes/task-volumes.ts";
import type { Action, DesiredState } from "./actions.ts";
import { earlierRestarts } from "./earlier-restarts.ts";
import { originAfter } from "./origin.ts";
import type { SlotKey } from "./slots.ts";
import { startPeriodMs } from "./start-period.ts";
import type { NodeLookup } from "./task-queries.ts";
import type { UpdateGate } from "./update-gate.ts";

/** The input of a decision besides the objects: time, new ids and the cluster's default log driver. */
export interface DecisionContext {
  readonly nowMs: number;
  newId(): string;
  readonly logDriver?: Task["logDriver"];
  /** Used to detect tasks lost in a host failure. If absent, none are detected. */
  readonly nodes?: NodeLookup;
  readonly gates?: readonly UpdateGate[];
}

/** Creates a task in state NEW from the service's current spec. `before` are the earlier tasks of its slot. */
export function createTask(
  service: Service,
  key: SlotKey,
  desired: DesiredState,
  context: DecisionContext,
  before: readonly Task[] = [],
): Extract<Action, { kind: "createTask" }> {
  const periodMs = startPeriodMs(service, before);
  return {
    kind: "createTask",
    task: {
      id: context.newId(),
      meta: null,
      spec: service.spec?.task ?? null,
      specVersion: service.specVersion,
      serviceId: service.id,
      slot: key.slot,
      nodeId: key.nodeId,
      annotations: null,
      serviceAnnotations: service.spec?.annotations ?? null,
      status: {
        timestamp: toTimestamp(context.nowMs),
        state: "NEW",
        message: "created",
        err: "",
        container: null,
        portStatus: null,
        appliedBy: "",
        appliedAt: null,
        runningAt: null,
      },
      desiredState: desired,
      networks: [],
      endpoint: null,
      logDriver: service.spec?.task?.logDriver ?? context.logDriver ?? null,
      assignedGenericResources: [],
      moving: false,
      // `kept` lists the managed volumes and hostnames that the service's slots retain across tasks.
      ...(service.kept && managedVolumesOfSlot(service, key.slot)),
      jobIteration: isJob(service) ? { index: jobIterationOf(service) } : null,
      ...(service.appliedVolumes && { appliedVolumes: service.appliedVolumes }),
      ...(periodMs > 0 && { startPeriodMs: periodMs }),
      ...(blocksMetadata(service) && { blocksMetadata: true }),
      ...earlierRestarts(service, before),
      // The origin is the node on which the slot ran before a failover.
      ...defined({ origin: originAfter(service, before, context) }),
    },
  };
}

/** The current iteration of a job. Each run is a new one. */
export function jobIterationOf(owner: { readonly jobStatus: Service["jobStatus"] }): number {
  return owner.jobStatus?.jobIteration?.index ?? 0;
}
