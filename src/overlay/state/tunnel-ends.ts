/** This node's end of the WireGuard tunnel. Keys are in base64. */
export interface TunnelEnd {
  readonly privateKey: string;
  /** The node's IPv4 address inside the tunnel. */
  readonly address: string;
  /** The UDP port on the host. */
  readonly port: number;
}

/** Another node's end of the tunnel. */
export interface TunnelPeer {
  readonly publicKey: string;
  /** A secret that only this pair of nodes has. */
  readonly presharedKey: string;
  readonly address: string;
  readonly port: number;
}
