/** The answer to GET /swarm/check, which is not part of Docker's API. */
export interface SwarmCheckJson {
  /** By hostname. */
  readonly Nodes: readonly NodeCheckJson[];
  /** What ends soon and is not renewed, the earliest first. */
  readonly Expiries: readonly ExpiryJson[];
}

/** One line of the check. */
export interface RiskJson {
  /** Names the object. */
  readonly Text: string;
  /** What mends it, with the command. */
  readonly Remedy: string;
}

export interface NodeCheckJson {
  readonly ID: string;
  readonly Hostname: string;
  readonly Loss: LossJson;
  /** Absent if the node was not examined. */
  readonly NeedsReboot?: boolean;
  /** How the host stands now. */
  readonly Findings: readonly FindingJson[];
}

/** What the sudden loss of one host would cost. All lists are empty for a node that is down already. */
export interface LossJson {
  /** Present if too few managers would be left. The lists then say what follows once there is a quorum again. */
  readonly Quorum?: QuorumRiskJson;
  /** Services that have no running task on another host. */
  readonly Pauses: readonly PauseJson[];
  /** Tasks that no other host would take. */
  readonly Unplaced: readonly UnplacedJson[];
  /** Images that services need, and that no other host has. */
  readonly Images: readonly ImageRiskJson[];
  /** Addresses at which visitors would no longer reach the sites. */
  readonly Addresses: readonly AddressRiskJson[];
  /** Volumes whose data is on this host. */
  readonly Volumes: readonly VolumeRiskJson[];
  /** Those that the cluster neither moves nor saves, such as a global service's. Absent if there are none. */
  readonly LocalVolumes?: readonly VolumeRiskJson[];
}

export interface QuorumRiskJson extends RiskJson {
  readonly Managers: number;
  /** How many of them would still answer. */
  readonly Left: number;
  readonly Needed: number;
}

export interface PauseJson extends RiskJson {
  readonly ServiceID: string;
  readonly Service: string;
  /** Whether another host would take over. Otherwise the service stays down. */
  readonly Resumes: boolean;
}

export interface UnplacedJson extends RiskJson {
  readonly ServiceID: string;
  readonly Service: string;
  readonly Tasks: number;
  /** With "volume", the tasks only wait for their data, which a drain would move. */
  readonly Cause: "no-node" | "volume" | "host-path" | "handover" | "restart-policy";
}

export interface ImageRiskJson extends RiskJson {
  readonly Image: string;
  readonly Services: readonly string[];
  /** Whether a registry or the repository of backups may still have it. */
  readonly HasSource: boolean;
}

export interface AddressRiskJson extends RiskJson {
  readonly Address: string;
  readonly Floating: boolean;
  /** The host names that lead there, as far as they are known. */
  readonly Sites: readonly string[];
}

export interface VolumeRiskJson extends RiskJson {
  readonly Volume: string;
  /** Absent if it has no backup. */
  readonly BackedUpAt?: string;
  /** Why a drain could not move it. Only the check of one node has this. */
  readonly Obstacle?: string;
}

export interface FindingJson extends RiskJson {
  readonly Kind: "down" | "availability" | "duplicate" | "reboot" | "doctor" | "unexamined";
}

export interface ExpiryJson extends RiskJson {
  readonly ExpiresAt: string;
}

/** The query of GET /swarm/check. */
export type SwarmCheckQuery = {
  /** The id or hostname of the only node to check. */
  readonly node?: string | undefined;
  /** Leaves out what the hosts must be asked for, which takes seconds: their doctors' findings and `NeedsReboot`. */
  readonly brief?: boolean | undefined;
};
