// These words are stored, and clients get them, so they never change. A reader must bear one that it does not know.

/** Why a task waits, or was rejected. */
export type TaskReasonKind =
  /** The allocator has no address or port for it. */
  | "allocation"
  | "no-node"
  /** It has reserved the place of the task that it replaces. */
  | "claim"
  | "volume"
  /** Its volume is being moved or restored. This is not stored. */
  | "volume-transfer"
  | "host-path"
  /** Another service has its data. */
  | "handover"
  | "pulling"
  | "pull-stalled"
  /** Its health check may take longer than its spec tells, because of its image or its data. */
  | "health-check"
  /** It did not become healthy in the time of its check. This stays while it runs, and after its end. */
  | "slow-start"
  /** It cannot be prepared until the task that it replaces has ended, whose files fill the disk. */
  | "needs-disk"
  /** Its node waits for something else, such as a mount or a listening port. */
  | "node-wait"
  /** Its node has rejected it for a fault of its own, such as a full disk. */
  | "node-fault"
  /** The manager has rejected it because its node no longer fits, and that node has not reported its end. */
  | "evicted"
  /** Its node has stopped it for `docker restart`, so it is replaced whatever its restart policy says. */
  | "restarted"
  /** Its container was gone when the daemon started, as after a reboot. That is no failure of its program. */
  | "host-restarted"
  /** It runs, but there is something to know. This is not stored. */
  | "warning";

/** Why an update waits, was paused or was rolled back. */
export type UpdateReasonKind =
  | "on-request"
  | "canary"
  | "traffic"
  | "task-failed"
  | "bad-answers"
  /** A rollback could not start its tasks, so the service returns to the version that ran. */
  | "rollback-failed";

/** Why a request has failed, where a client acts on it and the status does not tell. */
export type ErrorReason =
  | "unknown-route"
  | "unknown-filter"
  | "unsupported-field"
  | "no-releases"
  | "no-address"
  | "no-volume"
  | "out-of-date"
  | "stack-changed"
  | "in-use"
  /** A service needs the volume, which has data. */
  | "service-data"
  /** A service needs the volume, which is empty. */
  | "service-volume";

/** What the change guard finds that a change would lose. */
export type GuardFindingKind = "access" | "route" | "last-task" | "certificate" | "last-admin";

/** The header of a response that has its ErrorReason. The body stays as Docker's. */
export const reasonHeader = "skep-reason";

/** The options of a ClusterError whose reason reaches the client, also from the leader. */
export const because = (reason: ErrorReason) => ({ details: { reason } });

export interface TaskReasonFacts {
  readonly kind: TaskReasonKind;
  readonly fullSubnets?: string[] | undefined;
  readonly allowedMs?: number;
}

export interface UpdateReasonFacts {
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
