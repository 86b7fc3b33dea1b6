/** What a user tells a node whose swarm has new addresses. "" keeps one of its own addresses. */
export interface ReconnectOptions {
  /** Other nodes, as "host" or "host:port". */
  readonly remoteAddresses: readonly string[];
  readonly advertiseAddress: string;
  readonly dataPathAddress: string;
}

export interface ReconnectResult {
  /** The nodes that have answered at `remoteAddresses`. */
  readonly contacts: readonly {
    readonly nodeId: string;
    readonly role: "manager" | "worker";
    readonly address: string;
    /** Whether it has the same leader, as far as this node can tell. */
    readonly isConnected: boolean;
  }[];
  /** Those of `remoteAddresses` at which no node of the swarm has answered. */
  readonly silent: readonly string[];
  /** Whether the node has a session with the leader. */
  readonly isConnected: boolean;
}
