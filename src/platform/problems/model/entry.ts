// The JSON schema of the journal, the swarm's history of changes. Fields and types may only be added, and readers skip
// unknown types.
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { VolumeTransfer } from "../../../gen/skep/VolumeTransfer.ts";

/**
 * The objects that an entry concerns, by name, since entries outlive objects. `stack` decides which deployers see it.
 */
export interface EntrySubject {
  readonly stack?: string | undefined;
  readonly services?: readonly string[] | undefined;
  readonly node?: string | undefined;
  readonly volume?: string | undefined;
}

export interface Entry<F extends JournalEvent = JournalEvent> extends EntrySubject {
  /** Deterministic: the same on all managers and on every replay of the Raft log. */
  readonly id: string;
  readonly atMs: number;
  readonly user?: string | undefined;
  /** The recorded event. */
  readonly fact: F;
}

/** A changed field, named as in diffs. Values that may be passwords are omitted, and "" means unset. */
export type FieldChange = readonly [field: string, from?: string, to?: string];

/** An API request that changed the swarm, or accessed a task or volume. */
export interface RequestEvent {
  readonly type: "request";
  /** The method and the route's pattern. */
  readonly route: string;
  readonly name: string;
  readonly details: Readonly<Record<string, string>>;
  readonly changes?: readonly FieldChange[] | undefined;
  /** The id of an entry that this one supersedes, which records the same change without the user. */
  readonly replaces?: string | undefined;
  /** Set if the request only accessed a task or volume, and changed no spec. */
  readonly isAccess?: boolean | undefined;
  /** Only administrators may read the object. */
  readonly isForAdmins?: boolean | undefined;
}

export interface ProblemJournalEvent {
  readonly type: "problem";
  readonly problemId: string;
  readonly kind: string;
  readonly object: string;
  readonly text: string;
  /** The nodes that must be up for the problem to be detected. */
  readonly nodeIds?: readonly string[];
  /** Set when the problem is resolved. */
  readonly lastedMs?: number;
}

export type NodeChange =
  "joined" | "removed" | "down" | "back" | "shutting-down" | "promoted" | "demoted" | "version";

export type JournalEvent =
  | RequestEvent
  | ProblemJournalEvent
  | {
      readonly type: "release-begun";
      readonly number: number;
      readonly rollbackTo: number;
      readonly commit: string;
      readonly variables: readonly string[];
      readonly files: readonly string[];
      readonly steps: readonly Pick<ReleaseStep, "name" | "action" | "image">[];
    }
  | {
      readonly type: "release-ended";
      readonly number: number;
      readonly tookMs: number;
      readonly error?: string | undefined;
    }
  | {
      readonly type: "spec";
      readonly action: "created" | "updated" | "removed";
      readonly changes: readonly FieldChange[];
    }
  | { readonly type: "update-failed"; readonly message: string }
  | {
      readonly type: "autoscale";
      readonly from: number;
      readonly to: number;
      readonly reason: string;
    }
  | {
      readonly type: "transfer";
      readonly kind: VolumeTransfer["kind"];
      readonly from: string;
      readonly backup: string;
      readonly error?: string | undefined;
      /** Set for an automatic restore: the period whose writes the backup lacks. */
      readonly missing?: { readonly fromMs: number; readonly untilMs: number };
    }
  // The end of a backup. The time of one that has succeeded is the moment that it has captured, which ends its pause.
  | {
      readonly type: "backup";
      readonly backup: string;
      /** For how long the volume's containers were frozen. */
      readonly pauseMs: number;
      readonly error?: string | undefined;
    }
  // The start or the cancellation of an automatic restore. Its success or failure is a "transfer".
  | {
      readonly type: "auto-restore";
      readonly step: "begun" | "dropped";
      readonly from: string;
      readonly backupMs: number;
    }
  // A node has stopped a task, because the lease of its volume ran out.
  | { readonly type: "fenced"; readonly task: string; readonly cause: string }
  // A problem has reached another stage.
  | { readonly type: "problem-changed"; readonly text: string }
  | { readonly type: "swarm-restored" }
  | { readonly type: "stack-expired" }
  | {
      readonly type: "failure";
      /** Set if only a process of the task was killed. */
      readonly isKill?: boolean;
      readonly task: string;
      readonly cause: string;
      readonly count: number;
    }
  // A finished run of a job.
  | { readonly type: "run"; readonly tookMs: number; readonly error?: string | undefined }
  | { readonly type: "node"; readonly change: NodeChange; readonly detail: string }
  | { readonly type: "election" };

/** The id of the entry for a write of a service's spec. An update is identified by the version that it replaces. */
export function specEntryId(serviceId: string, write: "created" | number): string {
  return `spec/${serviceId}/${write}`;
}

/** The id of the entry about the removal of a service or node. */
export function removalId(objectId: string): string {
  return `removed/${objectId}`;
}
