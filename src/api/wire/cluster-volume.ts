import type { ImageFetchJson } from "./image-fetch.ts";

/** An item of GET /swarm/volumes. An untracked volume (see `isTracked`) has one item per node. */
export interface ClusterVolumeJson {
  /** The name, or "NAME@SERVICE" if several services have separate data under the same volume name. */
  ID: string;
  Name: string;
  /** "follow", "stay" or "cache"; "local" if no service has bound it; "external" with a device or plugin. */
  Policy: string;
  Labels: Record<string, string>;
  /** The node with the home copy, the only valid copy of the data; "" while there is none. */
  NodeID: string;
  Hostname: string;
  Size: number;
  /** The services that mount the volume, followed by other containers that do. */
  Users: string[];
  /** The database services that write to the volume. Absent if there are none. */
  Databases?: string[];
  /** If the volume holds a writable project file of a removed service, that service's name. */
  FileOfRemoved?: string;
  State: string;
  /** Explains any state other than "ready", and how to resolve it. */
  Note: string;
  Transfer?: TransferJson;
  /** The last transfer that was rolled back. Cleared when another one succeeds. */
  Failure?: { TransferID: string; Reason: string; At: string };
  StaleCopies: StaleCopyJson[];
  /** The point in time that the last successful backup captured. */
  LastBackup?: string;
  /** The leader cannot open the repository, so `LastBackup` is what it last knew. */
  RepositoryUnavailable?: true;
  /** When `volume verify` last succeeded. */
  LastVerified?: string;
  /** Why the last backup failed. */
  BackupError?: string;
}

/** An in-progress move or replacement of a volume's home copy. */
export interface TransferJson {
  ID: string;
  Kind: "move" | "restore" | "use" | "empty";
  /** The tasks run while it is "copying", and are stopped in the "final" stage. */
  Stage: "copying" | "final";
  /** The destination node. */
  Hostname: string;
  CopiedBytes: number;
  TotalBytes: number;
  /** Set while the switch must wait for the host of a node that is down: why, and how to end the wait. */
  Wait?: string;
  /** The images that the destination is fetching for the volume's users. */
  Fetches?: readonly ImageFetchJson[];
}

/** A copy other than the valid one. */
export interface StaleCopyJson {
  ID: string;
  NodeID: string;
  Hostname: string;
  Size: number;
  /** Whether the copy has been set aside, so that no container can mount it. */
  Aside: boolean;
  /** What has set it aside. Absent if that is not known. */
  ReplacedBy?: "move" | "restore" | "use" | "empty";
  Since: string;
  /** Absent if it stays until a user removes it. */
  ExpiresAt?: string;
}

/** The response of POST /swarm/volumes/{name}/move, /use and /copies/{copy}/restore/{target}. */
export interface TransferStartedJson {
  /** "" if there was nothing to do. */
  TransferID: string;
  /** The IDs of all volumes that take part. */
  Volumes: string[];
}

/** The response of DELETE /swarm/volumes/{name} and POST /swarm/volumes/prune. */
export interface RemovedCopiesJson {
  Copies: RemovedCopyJson[];
  /** The copies that a prune has left alone, because they may have writes that the restored backup lacks. */
  Skipped?: RemovedCopyJson[];
}

export interface RemovedCopyJson {
  Volume: string;
  ID: string;
  Hostname: string;
  Size: number;
}

/** The values of `State`. */
export const volumeStates = [
  ...["ready", "new", "moving", "restoring", "switching"],
  ...["unreachable", "lost", "outdated", "unfinished", "undecided", "blocked", "removing"],
];

/** The values of `Policy`. */
export const volumePolicies = ["follow", "stay", "cache", "local", "external"];

/** Whether the cluster tracks a single home copy of the volume, and keeps it together with its tasks. */
export function isTracked({ Policy }: ClusterVolumeJson): boolean {
  return Policy === "follow" || Policy === "stay";
}

/** An item of the response of GET /swarm/paths. */
export interface FoundPathJson {
  Path: string;
  /** The hostnames of the nodes on which the path exists. */
  Nodes: string[];
  /** The subset of those nodes, by ID, where the path is on a local disk. */
  LocalNodeIDs: string[];
  /** Whether all nodes have answered. */
  IsComplete: boolean;
}
