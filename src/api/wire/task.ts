import type { TaskReasonKind } from "../syntax/reasons/kinds.ts";
import type { ObjectJson, VersionJson } from "./common.ts";
import type { ClusterNetworkJson } from "./network.ts";
import type { GenericResourceJson, PortJson, TaskSpecJson } from "./service.ts";

export type TaskStateJson =
  | "new"
  | "pending"
  | "assigned"
  | "accepted"
  | "preparing"
  | "ready"
  | "starting"
  | "running"
  | "complete"
  | "shutdown"
  | "failed"
  | "rejected"
  | "remove"
  | "orphaned";

export interface TaskStatusJson {
  Timestamp?: string;
  State?: TaskStateJson;
  Message?: string;
  Err?: string;
  /** Not part of Docker's API: why the task waits, or was rejected. */
  Reason?: TaskReasonKind;
  /** Not part of Docker's API: how often the node restarted the task while it had no leader, and the last exit code. */
  LocalRestarts?: { Count: number; ExitCode: number };
  /** Not part of Docker's API: the first few project files that were not updated because a task had modified them. */
  ConflictingFiles?: string[];
  ContainerStatus?: { ContainerID: string; PID: number; ExitCode: number };
  PortStatus: { Ports?: PortJson[] };
}

/** GET /tasks/{id} */
export interface TaskJson extends ObjectJson {
  Name?: string;
  Labels: Record<string, string>;
  Spec: TaskSpecJson;
  ServiceID?: string;
  Slot?: number;
  NodeID?: string;
  Status: TaskStatusJson;
  DesiredState?: TaskStateJson;
  NetworksAttachments?: { Network: ClusterNetworkJson; Addresses?: string[] }[];
  GenericResources?: GenericResourceJson[];
  JobIteration?: VersionJson;
  Volumes: null;
}

export function hasEnded({ Status: { State = "new" } }: TaskJson): boolean {
  return ["complete", "shutdown", "failed", "rejected", "remove", "orphaned"].includes(State);
}

/** Whether the task may have a container. A global service's task has a NodeID even before it is dispatched. */
export function mayRun(task: TaskJson): boolean {
  return !hasEnded(task) && !["new", "pending"].includes(task.Status.State ?? "new");
}
