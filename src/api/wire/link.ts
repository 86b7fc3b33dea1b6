// Skep's own protocol for remote clients (decision 0151). The client upgrades a GET of `linkPath`, and the connection then
// carries the frames of `base/channels`. Each channel is a connection to the API. Other daemons just answer the ping.

export const linkPath = "/_ping";
export const linkProtocol = "skep-link";

/** The daemon sends a `BeaconJson` as a note: first of all, before a response if it has changed, and this often. */
export const beaconEveryMs = 2000;

/** What a daemon says of its place in a swarm, without asking the leader. */
export interface BeaconJson {
  /** "" if the node is in no swarm. */
  readonly ClusterID: string;
  readonly NodeID: string;
  /** "idle" is a node that is locked, or cannot start. */
  readonly Role: "manager" | "worker" | "idle" | "none";
  readonly HasLeader: boolean;
  /** Empty for a user who may not list the nodes. */
  readonly Managers: readonly ManagerAddressJson[];
}

export interface ManagerAddressJson {
  readonly NodeID: string;
  /** Its advertised address with the port. */
  readonly Addr: string;
  /** The address by which `node add` has reached it, or "". */
  readonly SSH: string;
  readonly Down: boolean;
}
