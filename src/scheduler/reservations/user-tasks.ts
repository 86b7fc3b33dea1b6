import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { restartPolicyOf } from "../../model/defaults.ts";
import { blocksMetadata } from "../../model/networks/cloud-metadata.ts";
import { desiredReplicas, isJob } from "../../model/service-mode.ts";
import { isSwitchedOff } from "../../model/stopped-service.ts";
import { atLeast, isTerminal } from "../../model/task-state.ts";
import { isDown } from "../../model/volumes/copies.ts";
import { taskOfSlot } from "../../model/volumes/task-volumes.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";
import { completeObject } from "../../store/object-codecs.ts";
import type { Placeholder } from "../node-info.ts";
import { lastPlaced } from "../volumes/anchor.ts";

/** A service that mounts a volume. `slot` is 0 unless each slot has its own volume. */
export interface User {
  readonly service: Service;
  readonly slot: number;
}

/** The tasks that a user will have on the node to which its volume goes. */
export interface UserTasks {
  /** The replicas that run now, or else the first one. A node must have room for these. */
  readonly required: readonly Placeholder[];
  /** The other replicas, which get what room is left. */
  readonly optional: readonly Placeholder[];
}

/** Made at its first use, since that loads the schema. */
let blank: Task | undefined;

/** Both lists are empty if the user is stopped, or has run to its end. */
export function tasksToPlace(view: VolumeView, user: User): UserTasks {
  const { service } = user;
  const tasks = storedTasksOf(view, user).filter(({ desiredState }) => desiredState !== "REMOVE");
  if (isSwitchedOff(service) || hasFinished(service, tasks)) return { required: [], optional: [] };
  const running = slotsOf(tasks.filter((task) => isRunningOnLiveNode(view, task)));
  const slots = [...new Set([...running, ...slotsOf(tasks)])].slice(0, desiredReplicas(service));
  const all = (slots.length > 0 ? slots : [user.slot || 1]).map((slot) =>
    placeholderOf(service, slot),
  );
  const count = Math.max(1, running.length);
  return { required: all.slice(0, count), optional: all.slice(count) };
}

/** Stands for the next task of the slot, which may not exist yet. */
export function placeholderOf(service: Service, slot: number): Placeholder {
  const status = { state: "PENDING", reason: { kind: "claim" } } as const;
  blank ??= completeObject("task", { id: "", desiredState: "RUNNING", status });
  return {
    ...blank,
    ...taskOfSlot(service, slot),
    id: `reserved-${service.id}-${slot}`,
    specVersion: service.specVersion,
    endpoint: { spec: service.spec?.endpoint ?? null, ports: [], virtualIps: [] },
    ...(blocksMetadata(service) && { blocksMetadata: true }),
    isPlaceholder: true,
  };
}

/** Stands for the replicas that have ended on the node, and whose successors have no node yet. */
export function restartingTasksOn(view: VolumeView, nodeId: string): Placeholder[] {
  return view.tasksOfNode(nodeId).flatMap((task) => {
    const service = view.get("service", task.serviceId);
    if (!service || isJob(service) || task.slot === 0 || !isTerminal(task.status?.state ?? "NEW"))
      return [];
    const next = view.tasksOfSlot(service.id, task.slot).find(waitsForNode);
    const isRestarting = next
      ? lastPlaced(view, next)?.id === task.id
      : task.desiredState === "RUNNING";
    return isRestarting ? placeholderOf(service, task.slot) : [];
  });
}

/** Whether the task should run, and has not been assigned. */
export function waitsForNode({ status, desiredState }: Task): boolean {
  return !atLeast(status?.state ?? "NEW", "ASSIGNED") && !atLeast(desiredState, "SHUTDOWN");
}

/** The tasks of a user, including its history. */
export function storedTasksOf(view: VolumeView, { service, slot }: User): readonly Task[] {
  return slot > 0 ? view.tasksOfSlot(service.id, slot) : view.tasksOfService(service.id);
}

export function isTaskOf({ service, slot }: User, task: Task): boolean {
  return task.serviceId === service.id && (slot === 0 || task.slot === slot);
}

function hasFinished(service: Service, tasks: readonly Task[]): boolean {
  if (isJob(service)) return tasks.every(({ status }) => isTerminal(status?.state ?? "NEW"));
  return (
    restartPolicyOf(service.spec?.task ?? null).condition !== "RESTART_ANY" &&
    tasks.some(({ status }) => status?.state === "COMPLETE") &&
    tasks.every(({ status }) => isTerminal(status?.state ?? "NEW"))
  );
}

function isRunningOnLiveNode(view: VolumeView, { status, desiredState, nodeId }: Task): boolean {
  const [state, node] = [status?.state ?? "NEW", view.get("node", nodeId)];
  const isLive = !atLeast(desiredState, "SHUTDOWN") && !isTerminal(state);
  return isLive && atLeast(state, "ASSIGNED") && !isDown(node) && !node?.description?.shuttingDown;
}

function slotsOf(tasks: readonly Task[]): number[] {
  return [...new Set(tasks.map(({ slot }) => slot))].sort((a, b) => a - b);
}
