// These values are persisted and sent to clients, so they must never change. Readers must tolerate unknown values.

/** Why a task waits, or was rejected. */
export type TaskReasonKind =
  /** The allocator has no address or port for the task. */
  | "allocation"
  | "no-node"
  /** The task has reserved the place of the task that it replaces, and waits for that task to stop. */
  | "claim"
  | "volume"
  /** The task's volume is being moved or restored. Not persisted. */
  | "volume-transfer"
  | "host-path"
  /** Another service still uses the task's data. */
  | "handover"
  | "pulling"
  | "pull-stalled"
  /** The health check may take longer than the spec implies, because of the task's image or data. */
  | "health-check"
  /** The task did not become healthy in the allowed time. The reason remains while it runs and after it exits. */
  | "slow-start"
  /** The task cannot be prepared until its predecessor, whose files fill the disk, has exited. */
  | "needs-disk"
  /** The task does not listen on a routed port yet, nor on any other. */
  | "closed-port"
  /** The task does not listen on a routed port, but on another port, or only on localhost. */
  | "wrong-port"
  /** The node is waiting for something else, such as a mount. */
  | "node-wait"
  /** The node rejected the task because of a node problem, such as a full disk. */
  | "node-fault"
  /** The manager rejected the task because its node no longer qualifies. The node has not yet reported its exit. */
  | "evicted"
  /** The node stopped the task for `docker restart`, so it is replaced regardless of its restart policy. */
  | "restarted"
  /** The node stopped the task because its lease, or that of its volume, had expired. It is replaced like a restarted one. */
  | "fenced"
  /** The container was gone when the daemon started, as after a reboot. Not counted as an application failure. */
  | "host-restarted"
  /** The task is running, with a warning. Not persisted. */
  | "warning";

/** What keeps a service from making progress. Not persisted. */
export type BlockerKind =
  /** The scheduler or the allocator has recorded why a task cannot get a node. */
  | "placement"
  | "closed-port"
  | "wrong-port"
  /** The service is in a crash loop. */
  | "failing"
  /** Nothing that is recorded rules out that the service will start. */
  | "stalled";

/** Why a node's proxy lacks the current routes. It is "pending" until the node reports on them. Not persisted. */
export type ProxyRoutesState = "pending" | "failed" | "unreachable";

/** Why an update waits, was paused or was rolled back. */
export type UpdateReasonKind =
  | "on-request"
  | "canary"
  | "traffic"
  | "task-failed"
  | "bad-answers"
  /** A rollback could not start its tasks, so the service returns to the version that ran. */
  | "rollback-failed"
  /** A failure had paused the restart of a completed revision, and all tasks have recovered since. */
  | "healed";

/** A machine-readable error reason, for cases that clients handle and the status code does not distinguish. */
export type ErrorReason =
  | "unknown-route"
  | "unknown-filter"
  | "unsupported-field"
  | "no-address"
  | "no-volume"
  | "no-backup"
  | "out-of-date"
  | "stack-changed"
  /** The leader runs the previous release, which lacks what the request needs. */
  | "older-leader"
  /** A release of the stack is in progress, so the request can be made again when that has ended. */
  | "stack-busy"
  | "in-use"
  /** Only a task that is stopping still has the volume, so the same request succeeds later. */
  | "task-stopping"
  /** Some snapshots in the repository for backups cannot be read. */
  | "incomplete-listing"
  /** A service needs the volume, which has data. */
  | "service-data"
  /** A service needs the volume, which is empty. */
  | "service-volume";

/** The response header that carries the ErrorReason, so that the body stays Docker-compatible. */
export const reasonHeader = "skep-reason";

/** ClusterError options that attach a reason. The reason reaches the client even if the leader raised the error. */
export const because = (reason: ErrorReason) => ({ details: { reason } });

export interface TaskReasonInfo {
  readonly kind: TaskReasonKind;
  readonly fullSubnets?: string[] | undefined;
  readonly allowedMs?: number;
}

export interface UpdateReasonInfo {
  readonly kind: UpdateReasonKind;
  readonly taskId: string;
  readonly detail: string;
}

/** Whether the task's image is being fetched. */
export function isPull(kind: TaskReasonKind | undefined): boolean {
  return kind === "pulling" || kind === "pull-stalled";
}

export function isAboutVolume(kind: TaskReasonKind | undefined): boolean {
  return kind === "volume" || kind === "volume-transfer" || kind === "handover";
}
