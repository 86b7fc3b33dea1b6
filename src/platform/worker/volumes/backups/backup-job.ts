import type { BackupOrder } from "../../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../../gen/skep/BackupPhase.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { Baseline } from "./baselines.ts";

/** Removing snapshots needs an exclusive lock. After this wait it is left to the leader. */
export const forgetWaitMs = 10_000;

/** A volume of a job. */
export interface BackupMember {
  readonly volume: { readonly id: string; readonly name: string };
  /** The order as it is now. */
  readonly order: () => BackupOrder;
}

/** The backups of volumes that shall show the same instant. */
export interface BackupJob {
  readonly members: readonly BackupMember[];
  readonly access: RepositoryAccess;
  readonly onProgress: (phase: BackupPhase, doneBytes?: number, totalBytes?: number) => void;
  readonly signal: AbortSignal;
}

/** A member with the folder of its scratch copy. */
export interface StagedMember extends BackupMember {
  readonly folder: string;
  /** Set if the folder began with the placeholders of this backup. */
  readonly baseline: Baseline | undefined;
}
