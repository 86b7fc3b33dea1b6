/** An item of GET /swarm/backups and /swarm/volumes/{name}/backups, which list the oldest first. */
export interface VolumeBackupJson {
  /** restic's ID of the snapshot. */
  ID: string;
  Volume: string;
  /** The instant that it shows. */
  Time: string;
  /** The node that has made it. */
  Hostname: string;
  /** The space that the data took on disk. */
  Size: number;
  /** Another swarm has made it. Such backups are only listed with `all`. */
  Foreign: boolean;
  /** Set on the last backup before the volume was replaced or has collapsed. */
  KeptUntil?: string;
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
  /** Why the backup that ended last has failed; "" if it has not. */
  Error: string;
  /** When the schedule or a retry starts the next one. */
  Next?: string;
  Verification?: {
    /** The ID of the one that has not ended. */
    Running?: string;
    /** The one that ended last. `Examples` are some of the paths that have changed since the backup. */
    Last?: {
      ID: string;
      Error: string;
      SameFiles: number;
      ChangedPaths: number;
      Examples: string[];
    };
    /** When the last successful one ended. */
    VerifiedAt?: string;
  };
}

/** The response of GET /swarm/volumes/{name}/restore-plan. */
export interface RestorePlanJson {
  /** The backup of the requested volume. Those of the other volumes show the same instant. */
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

/** The header of the response of POST /swarm/volumes/{name}/fetch that has a FetchedJson. */
export const fetchedHeader = "Skep-Fetched";

/** The backup, and what the body is. A folder comes as a tar archive whose names begin with "_data/" and its path. */
export interface FetchedJson extends Pick<VolumeBackupJson, "ID" | "Time"> {
  Folder: boolean;
  Mode: number;
}

/** The answer of DELETE /swarm/volumes/{name}/backups. */
export interface ForgottenJson {
  readonly Forgotten: number;
  /** The backups of the swarm from which this one was restored. That one may still need them. */
  readonly Kept: number;
}
