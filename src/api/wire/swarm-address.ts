/** The body of POST /swarm/addresses. */
export interface AddressSpecJson {
  Address: string;
  /** The service whose one-off task moves the address at a provider. */
  Hook?: string | undefined;
  /** In nanoseconds. */
  HookTimeout?: number | undefined;
}

/** The response of POST /swarm/addresses. GET has a list of them. */
export interface AddressJson extends AddressSpecJson {
  NodeID: string;
  Hostname: string;
  /** The node that keeps the address until it has arrived; "" if there is none. */
  FormerNodeID: string;
  State: "moving" | "held" | "failing";
  /** The hostnames of the nodes that could take it over. */
  Standbys: string[];
  Problem: string;
}
