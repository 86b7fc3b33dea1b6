/** An item of GET /swarm/backups and /swarm/volumes/{name}/backups, which list the oldest first. */
export interface VolumeBackupJson {
  /** restic's ID of the snapshot. */
  ID: string;
  Volume: string;
  /** The point in time that the backup captured. */
  Time: string;
  /** The node that created the backup. */
  Hostname: string;
  /** The space that the data took on disk. */
  Size: number;
  /** Whether another swarm created the backup. Such backups are listed only with `all`. */
  Foreign: boolean;
  /** Set if a lost host completed the backup, and the volume continued without it. It is used only by its ID. */
  Late?: true;
  /** Extended retention, set on the last backup before the volume was replaced or shrank drastically. */
  KeptUntil?: string;
  /** What a restore cannot keep. A `FileSystem` of "" stands for all. */
  RestoreLimits?: { FileSystem: string; Reason: string }[];
}

/** The response of GET /swarm/volumes/{name}/backup. */
export interface BackupStatusJson {
  /** The IDs of the backups that have not ended: the running one, and a requested one. */
  Pending: string[];
  Running?: {
    Phase: "queued" | "copying" | "uploading" | "locked" | "expiring";
    Hostname: string;
    DoneBytes: number;
    TotalBytes: number;
  };
  /** The last successful backup. `Pause` is in nanoseconds. */
  Last?: { ID: string; Time: string; Pause: number; Warning: string };
  /** Why the most recent backup failed; "" if it succeeded. */
  Error: string;
  /** When the schedule or a retry starts the next backup. */
  Next?: string;
  Verification?: {
    /** The ID of the verification in progress. */
    Running?: string;
    /** The last finished verification. `Examples` are some of the paths that have changed since the backup. */
    Last?: {
      ID: string;
      Error: string;
      SameFiles: number;
      ChangedPaths: number;
      Examples: string[];
    };
    /** When the last successful verification ended. */
    VerifiedAt?: string;
  };
}

/** The response of GET /swarm/volumes/{name}/restore-plan. */
export interface RestorePlanJson {
  /** The backup of the requested volume. The other volumes are restored to the same point in time. */
  Backup: VolumeBackupJson;
  /** The volumes that would change, the requested one first, each with the services that would restart. */
  Volumes: { ID: string; Services: string[] }[];
}

/** The response of POST /swarm/volumes/{name}/restore. */
export interface RestoreStartedJson {
  TransferID: string;
  Volumes: string[];
  Backup: VolumeBackupJson;
}

/** The response of POST /swarm/volumes/{name}/verify. */
export interface VerifyStartedJson {
  ID: string;
  Backup: VolumeBackupJson;
}

/** The response header of POST /swarm/volumes/{name}/fetch that carries a FetchedJson. */
export const fetchedHeader = "Skep-Fetched";

/** Describes the backup and the response body. A folder is sent as a tar archive, with names under "_data/PATH". */
export interface FetchedJson extends Pick<VolumeBackupJson, "ID" | "Time"> {
  Folder: boolean;
  Mode: number;
}

/** The response of DELETE /swarm/volumes/{name}/backups. */
export interface ForgottenJson {
  readonly Forgotten: number;
  /**
   * The number of backups retained because they belong to the swarm that this one was restored from, which may need
   * them.
   */
  readonly Kept: number;
}
