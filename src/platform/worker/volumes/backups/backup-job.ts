import type { Snapshot } from "../../../../base/restic/output.ts";
import type { Restic } from "../../../../base/restic/restic.ts";
import type { CallOptions } from "../../../../base/restic/runner.ts";
import type { BackupOrder } from "../../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../../gen/skep/BackupPhase.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { Baseline } from "./baselines.ts";

/** Removing snapshots needs an exclusive repository lock. After this timeout, the removal is left to the leader. */
export const forgetWaitMs = 10_000;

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
  readonly signal: AbortSignal;
}

/** A member with the folder of its scratch copy. */
export interface StagedMember extends BackupMember {
  readonly folder: string;
  /** Set for an incremental backup: the previous backup, whose placeholder files the folder started with. */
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

/** The options of the restic calls of a job. */
export function callOptionsOf({ signal, onProgress }: BackupJob): CallOptions {
  return { signal, onLocked: () => onProgress("BACKUP_LOCKED") };
}
