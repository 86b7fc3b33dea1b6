// Skep's multiplexing protocol for remote clients (decision 0151). The client upgrades a GET of `linkPath`, and the
// connection then carries the frames of `base/channels`. Each channel is one connection to the API. dockerd treats
// the request as an ordinary ping.

export const linkPath = "/_ping";
export const linkProtocol = "skep-link";

/**
 * How often the daemon sends a `LinkStatusJson`. It is also sent on connect, and before a response if it has changed.
 */
export const linkStatusIntervalMs = 2000;

/** A daemon's local view of its swarm membership, obtained without asking the leader. */
export interface LinkStatusJson {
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
  /** The ssh address that `node add` used for the manager, or "". */
  readonly SSH: string;
  readonly Down: boolean;
}
