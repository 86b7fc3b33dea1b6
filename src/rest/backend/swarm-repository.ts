import type { CheckOrder } from "../../gen/skep/CheckOrder.ts";
import type { Repository } from "../../gen/skep/Repository.ts";
import type { RepositoryAccess } from "../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../gen/skep/RepositorySpec.ts";
import type { VisibilityFilter } from "../../model/visibility.ts";
import type { VolumeBackup } from "../../platform/backups/model/backup-series.ts";
import type { DefaultCoverage } from "../../platform/backups/model/coverage.ts";
import type { RestoredSwarm, RestoreSwarmOptions } from "./swarm-backup.ts";

/** The configured backup repository. `host` is the restic host name of this swarm's snapshots. */
export interface RepositoryData extends Pick<Repository, "id" | "spec" | "status"> {
  readonly host: string;
  readonly images: { readonly needed: number; readonly saved: number; readonly errors: string[] };
  readonly volumes?: DefaultCoverage;
}

/** A backup of a swarm in a repository. */
export interface SavedSwarm {
  readonly id: string;
  readonly timeMs: number;
  readonly host: string;
  readonly manager: string;
}

export interface RestoreFromRepository extends Omit<RestoreSwarmOptions, "key"> {
  readonly access: RepositoryAccess;
  /** The ID of a backup, or an ID prefix; "" for the latest. */
  readonly snapshot: string;
}

/** A file of a volume's backup, or a folder as a tar archive. */
export interface BackupFile {
  readonly isFolder: boolean;
  readonly mode: number;
  readonly content: AsyncIterable<Uint8Array>;
}

/** The restic repository of the swarm. Calls that run restic may take long, and end when `signal` is aborted. */
export interface SwarmRepository {
  /** Managers only. Throws FAILED_PRECONDITION if none is set. */
  get(): Promise<RepositoryData>;
  /** Managers only. Opens or creates the repository first, and changes nothing if that fails. */
  set(spec: RepositorySpec, signal: AbortSignal): Promise<{ isNew: boolean; warnings: string[] }>;
  unset(): Promise<void>;
  /** Managers only. Asks the leader to back up the swarm, and throws if that fails. */
  backUp(signal: AbortSignal, awaitsImages: boolean): Promise<RepositoryData>;
  /**
   * Managers only. Asks the leader to check or repair the repository. The status shows the request until it has
   * finished.
   */
  check(request: CheckOrder): Promise<void>;
  /**
   * Managers only. The complete backups of a volume, or of all for "", oldest first. Throws DATA_LOSS if any snapshot
   * is unreadable, since it may be the latest backup, unless `allowsPartial` is set.
   */
  volumeBackups(
    volumeId: string,
    signal: AbortSignal,
    allowsPartial?: boolean,
  ): Promise<readonly VolumeBackup[]>;
  /** Managers only. Reads one path of a backup that `volumeBackups` has listed. */
  openBackup(backup: VolumeBackup, path: string, signal: AbortSignal): Promise<BackupFile>;
  /**
   * Managers only. Deletes the given backups if this swarm created them, and returns the count. The volume must be
   * gone.
   */
  forgetBackups(
    volumeId: string,
    backups: readonly VolumeBackup[],
    signal: AbortSignal,
  ): Promise<number>;
  /** Works without a swarm. Treats unreadable snapshots like `volumeBackups`. */
  savedSwarms(
    access: RepositoryAccess,
    signal: AbortSignal,
    allowsPartial?: boolean,
  ): Promise<readonly SavedSwarm[]>;
  /** Like `restoreSwarm`. The swarm then uses the repository through the given access. */
  restore(
    request: RestoreFromRepository,
    signal: AbortSignal,
  ): Promise<RestoredSwarm & { warnings: string[] }>;
  /** Warnings about failing backups. Empty on workers. */
  warnings(isShown?: VisibilityFilter): readonly string[];
}
