/** An item of GET /swarm/volumes. A volume that the cluster does not keep with a task has one item for each node. */
export interface ClusterVolumeJson {
  /** The name, or "NAME@SERVICE" if that service has separate data under a name that another one uses too. */
  ID: string;
  Name: string;
  /** "follow", "stay" or "cache"; "local" if no service has bound it; "external" with a device or plugin. */
  Policy: string;
  Labels: Record<string, string>;
  /** The node with the valid copy; "" while there is none. */
  NodeID: string;
  Hostname: string;
  Size: number;
  /** The services that name it, then the other containers that have it. */
  Users: string[];
  /** The removed service whose written project file the volume holds. */
  FileOfRemoved?: string;
  State: string;
  /** Explains any state but "ready", with the ways out. */
  Note: string;
  Transfer?: TransferJson;
  /** The last transfer that was undone, until another one succeeds. */
  Failure?: { TransferID: string; Reason: string; At: string };
  StaleCopies: StaleCopyJson[];
  /** The instant that the last successful backup shows. */
  LastBackup?: string;
  /** When `volume verify` last succeeded. */
  LastVerified?: string;
  /** Why the last backup failed. */
  BackupError?: string;
}

/** A change of a volume's valid copy that is under way. */
export interface TransferJson {
  ID: string;
  Kind: "move" | "restore" | "use" | "empty";
  /** The tasks run while it is "copying", and are stopped in the "final" stage. */
  Stage: "copying" | "final";
  /** The target. */
  Hostname: string;
  CopiedBytes: number;
  TotalBytes: number;
}

/** A copy other than the valid one. */
export interface StaleCopyJson {
  ID: string;
  NodeID: string;
  Hostname: string;
  Size: number;
  /** No container can mount it. */
  Aside: boolean;
  Since: string;
  /** Absent if it stays until a user removes it. */
  ExpiresAt?: string;
}

/** The response of POST /swarm/volumes/{name}/move and /use. */
export interface TransferStartedJson {
  /** "" if there was nothing to do. */
  TransferID: string;
  /** The IDs of all volumes that take part. */
  Volumes: string[];
}

/** The response of DELETE /swarm/volumes/{name} and POST /swarm/volumes/prune. */
export interface RemovedCopiesJson {
  Copies: { Volume: string; ID: string; Hostname: string; Size: number }[];
}

/** The values of `State`. */
export const volumeStates = [
  ...["ready", "new", "moving", "restoring", "switching"],
  ...["unreachable", "lost", "outdated", "unfinished", "undecided", "blocked", "removing"],
];

/** The values of `Policy`. */
export const volumePolicies = ["follow", "stay", "cache", "local", "external"];

/** Whether the cluster keeps the volume with its tasks, so that it has one valid copy. */
export function isTracked({ Policy }: ClusterVolumeJson): boolean {
  return Policy === "follow" || Policy === "stay";
}

/** An item of the response of GET /swarm/paths. */
export interface FoundPathJson {
  Path: string;
  /** The hostnames of the nodes that have it. */
  Nodes: string[];
  /** Those of them on whose own disk it lies. */
  LocalNodeIDs: string[];
  /** Whether all nodes have answered. */
  IsComplete: boolean;
}
