import type { BackupOrder } from "../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../gen/skep/BackupPhase.ts";
import type { RepositoryAccess } from "../../../gen/skep/RepositoryAccess.ts";
import type { RestoreLimit } from "../../../gen/skep/RestoreLimit.ts";
import type { Snapshot } from "../restic/output.ts";
import type { Restic } from "../restic/restic.ts";
import type { CallOptions } from "../restic/runner.ts";
import type { Baseline } from "./baseline.ts";

/** Removing snapshots needs an exclusive repository lock. After this timeout, the removal is left to the leader. */
export const forgetWaitMs = 10_000;

/** How much work a backup will be. */
export interface BackupSize {
  readonly entries: number;
  /** The disk usage of the files that the baseline lacks. */
  readonly changedBytes: number;
}

/** What a listing of a volume has found. */
export interface Survey extends BackupSize {
  /** The part of `changedBytes` in files that were written in the last seconds. */
  readonly recentBytes: number;
}

/** One of the volumes in a backup job. */
export interface BackupMember {
  readonly volume: { readonly id: string; readonly name: string };
  /** Returns the latest backup command, which the leader may update while the job runs. */
  readonly command: () => BackupOrder;
}

/** A backup of one or more volumes at the same point in time. */
export interface BackupJob {
  readonly members: readonly BackupMember[];
  readonly access: RepositoryAccess;
  readonly onProgress: (phase: BackupPhase, doneBytes?: number, totalBytes?: number) => void;
  /** Waits until the node has capacity for a backup of this size. Resolves with whether it had to wait. */
  readonly awaitTurn: (size: BackupSize) => Promise<boolean>;
  /** Rejects unless the leader still accepts the session in which the job began. */
  readonly confirmSession: () => Promise<void>;
  /** For how long the job has frozen containers so far, whether or not that led to a backup. */
  readonly pause: { totalMs: number; lastStartMs?: number };
  readonly signal: AbortSignal;
}

/** A volume's data, and the scratch folder on the same file system in which it is copied. */
export interface BackupSource {
  readonly dataPath: string;
  readonly folder: string;
}

/** A member with the folder of its scratch copy. */
export interface StagedMember extends BackupMember, BackupSource {
  /** Describes the placeholder files in the folder. Without it, the folder started empty. */
  readonly baseline: Baseline | undefined;
}

/** The context shared by all snapshots of a backup job. */
export interface Upload {
  readonly job: BackupJob;
  readonly restic: Restic;
  /** A random id that links a data snapshot to its completion marker. */
  readonly pair: string;
  readonly timeMs: number;
  /** Includes at least the last backup of each member. */
  readonly earlier: readonly Snapshot[];
}

/** A member whose data is in the repository. */
export interface UploadedMember extends StagedMember {
  readonly snapshotId: string;
  readonly fileBytes: number;
  readonly diskBytes: number;
}

/** The snapshot that marks a member's backup as complete. */
export interface Marker {
  readonly markerId: string;
  readonly limits: RestoreLimit[];
}

/** The options of the restic calls of a job. */
export function callOptionsOf({ signal, onProgress }: BackupJob): CallOptions {
  return { signal, onLocked: () => onProgress("BACKUP_LOCKED") };
}
