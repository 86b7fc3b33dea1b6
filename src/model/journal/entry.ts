// What the journal stores, as JSON. Fields and types are only added, and a reader skips a type that it does not know.
import type { ReleaseStep } from "../../gen/skep/ReleaseStep.ts";
import type { VolumeTransfer } from "../../gen/skep/VolumeTransfer.ts";

/** What an entry concerns, by names, which outlast the objects. The stack decides which deployers see it. */
export interface About {
  readonly stack?: string | undefined;
  readonly services?: readonly string[] | undefined;
  readonly node?: string | undefined;
  readonly volume?: string | undefined;
}

export interface Entry<F extends Fact = Fact> extends About {
  /** Equal on all managers, and in each replay of Raft's log. */
  readonly id: string;
  readonly atMs: number;
  readonly user?: string | undefined;
  readonly fact: F;
}

/** A field, named as in diffs. Values that may be passwords are left out, and "" stands for none. */
export type FieldChange = readonly [field: string, from?: string, to?: string];

/** A request that has changed the swarm, or has reached into a task or volume. */
export interface RequestFact {
  readonly type: "request";
  /** The method and the route's pattern. */
  readonly route: string;
  readonly name: string;
  readonly details: Readonly<Record<string, string>>;
  readonly changes?: readonly FieldChange[] | undefined;
  /** The id of the entry that tells of the same change without its user. */
  readonly replaces?: string | undefined;
  /** It has reached into a task or volume, and has left the specs as they were. */
  readonly isAccess?: boolean | undefined;
  /** Only administrators may read the object. */
  readonly isForAdmins?: boolean | undefined;
}

export interface ProblemFact {
  readonly type: "problem";
  readonly problemId: string;
  readonly kind: string;
  readonly object: string;
  readonly text: string;
  /** Set at its end. */
  readonly lastedMs?: number;
}

export type NodeChange =
  | "joined"
  | "removed"
  | "down"
  | "back"
  | "shutting-down"
  | "promoted"
  | "demoted"
  | "version";

export type Fact =
  | RequestFact
  | ProblemFact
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
    }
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
  | { readonly type: "run"; readonly tookMs: number; readonly error?: string | undefined }
  | { readonly type: "node"; readonly change: NodeChange; readonly detail: string }
  | { readonly type: "election" };

/** The id of the entry about a write of a service's spec. An update is known by the version that it replaces. */
export function specEntryId(serviceId: string, write: "created" | number): string {
  return `spec/${serviceId}/${write}`;
}

/** The id of the entry about the removal of a service or node. */
export function removalId(objectId: string): string {
  return `removed/${objectId}`;
}
