import { canonicalIp, formatHostPort } from "../../base/ip.ts";
import type { NetworkState, OverlayNetwork } from "../state/network-state.ts";
import type { TunnelEnd } from "../state/tunnel-ends.ts";
import { maxInnerMtu, type Underlay } from "../state/underlay.ts";

/** WireGuard adds 80 bytes over IPv6. Over IPv4 it adds 60, and the rest leaves room for its padding. */
const headerBytes = 80;
/**
 * Keep-alive packets hold the way through NAT open. The first one is sent when a peer is added, so that a peer which
 * still has the session of a former device gets a new one at once.
 */
const keepaliveSeconds = 25;

/** A peer's settings, as `wg` lists them. */
export interface PeerSettings {
  readonly presharedKey: string;
  readonly endpoint: string;
  readonly allowedIps: string;
}

/** Peers by their public keys. */
export type Peers = ReadonlyMap<string, PeerSettings>;

export interface DeviceSettings extends TunnelEnd {
  readonly mtu: number;
}

/** The wanted or observed state of the WireGuard device. */
export interface TunnelState {
  readonly device: DeviceSettings;
  readonly peers: Peers;
}

/** Pure: the tunnel to all nodes that share an encrypted network with this one; undefined without keys. */
export function wantedTunnel(state: NetworkState, underlay: Underlay): TunnelState | undefined {
  const end = state.networks.find(({ tunnel }) => tunnel !== undefined)?.tunnel;
  if (end === undefined) return undefined;
  const peers = new Map<string, PeerSettings>();
  for (const { peer, dataPathAddress } of state.endpoints) {
    if (peer === undefined || peers.has(peer.publicKey)) continue;
    const ip = canonicalIp(dataPathAddress);
    if (ip === undefined) continue;
    peers.set(peer.publicKey, {
      presharedKey: peer.presharedKey,
      endpoint: formatHostPort(ip, peer.port),
      allowedIps: `${peer.address}/32`,
    });
  }
  const { privateKey, address, port } = end;
  return { device: { privateKey, address, port, mtu: underlay.mtu - headerBytes }, peers };
}

/** Pure: what carries the network's VXLAN packets, which is the tunnel if it is encrypted, and otherwise the host. */
export function underlayOf(network: OverlayNetwork, host: Underlay): Underlay {
  if (!network.encrypted) return host;
  const address = network.tunnel?.address ?? "";
  return { local: address, source: address, mtu: host.mtu - headerBytes };
}

/** Pure: the largest MTU inside encrypted networks on this host. The addresses inside the tunnel are IPv4. */
export function encryptedMtu(host: Underlay): number {
  return maxInnerMtu({ local: "0.0.0.0", mtu: host.mtu - headerBytes });
}

/** Pure: the state as an encrypted network sees it, where nodes are reached by their addresses inside the tunnel. */
export function stateSeenBy(network: OverlayNetwork, state: NetworkState): NetworkState {
  if (!network.encrypted) return state;
  const endpoints = state.endpoints
    .filter(({ networkId }) => networkId === network.id)
    .map((endpoint) => ({ ...endpoint, dataPathAddress: endpoint.peer?.address ?? "" }));
  return { ...state, endpoints };
}

/**
 * Pure: the observed peers, as if the `connected` ones still had the endpoints that they were `given`. WireGuard answers
 * a peer where its packets come from, and no other way leads to a node behind NAT. So that is nothing to repair.
 */
export function withoutRoaming(
  observed: Peers,
  given: Peers,
  connected: ReadonlySet<string>,
): Peers {
  return new Map(
    [...observed].map(([key, peer]) => {
      const { endpoint } = (connected.has(key) && given.get(key)) || peer;
      return [key, { ...peer, endpoint }];
    }),
  );
}

/** A call of `wg`. Secrets go into its input, because other users can read arguments. */
export interface WgCall {
  readonly args: readonly string[];
  readonly input: string;
}

/**
 * Pure: the calls that bring the peers of a device to `wanted`. Existing peers are changed by `wg set`, because
 * `wg addconf` replaces their allowed addresses, and WireGuard drops their packets meanwhile.
 */
export function planPeers(link: string, wanted: Peers, observed: Peers): WgCall[] {
  const removals = [...observed.keys()].flatMap((key) =>
    wanted.has(key) ? [] : ["peer", key, "remove"],
  );
  const calls = removals.length === 0 ? [] : [{ args: ["set", link, ...removals], input: "" }];
  let config = "";
  for (const [key, { presharedKey, endpoint, allowedIps }] of wanted) {
    const before = observed.get(key);
    if (before?.allowedIps !== allowedIps) {
      config += `[Peer]\nPublicKey=${key}\nPresharedKey=${presharedKey}\nEndpoint=${endpoint}\n`;
      config += `AllowedIPs=${allowedIps}\nPersistentKeepalive=${keepaliveSeconds}\n`;
    } else if (before.presharedKey !== presharedKey || before.endpoint !== endpoint) {
      // WireGuard may have learned a better endpoint than the one that it was given.
      const moved = before.endpoint === endpoint ? [] : ["endpoint", endpoint];
      const args = ["set", link, "peer", key, ...moved, "preshared-key", "/dev/stdin"];
      calls.push({ args, input: presharedKey });
    }
  }
  return config === ""
    ? calls
    : [...calls, { args: ["addconf", link, "/dev/stdin"], input: config }];
}

/** Pure: reads the output of `wg show DEVICE dump`. */
export function parseDump(dump: string): { privateKey: string; port: number; peers: Peers } {
  const [device = [], ...rows] = dump
    .trim()
    .split("\n")
    .map((line) => line.split("\t"));
  const peers = new Map<string, PeerSettings>();
  for (const [publicKey = "", presharedKey = "", endpoint = "", allowedIps = ""] of rows) {
    peers.set(publicKey, { presharedKey, endpoint, allowedIps });
  }
  return { privateKey: device[0] ?? "", port: Number(device[2]), peers };
}
