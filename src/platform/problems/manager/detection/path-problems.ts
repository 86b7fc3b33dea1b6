import type { BrokenPath } from "../../../../gen/skep/BrokenPath.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { silentPeriodsMax } from "../../../../manager/dispatcher/heartbeats.ts";
import { tunnelAddressOf } from "../../../../manager/encryption/tunnel-assignments.ts";
import { clusterSettingsOf, defaultVxlanPort } from "../../../../model/defaults.ts";
import { isHiddenByNat } from "../../../../model/networks/behind-nat.ts";
import { defaultWireguardPort } from "../../../../model/networks/encrypted-network.ts";
import { type BrokenPair, evaluateDataPaths } from "../../../../model/networks/path-verdicts.ts";
import { sortedNameList } from "../../../../model/networks/unencrypted-traffic.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { nodeSubject, problemOf, withSources } from "./problem.ts";

/** A path that is broken for a shorter time is not reported. */
const gracePeriodMs = 15_000;
/** A longer list of peers is shortened, to leave room for the remedy. */
const namesLengthMax = 200;

/** Paths of one node that are broken in the same way. */
interface Fault {
  readonly node: Node;
  readonly peers: Node[];
  readonly pair: BrokenPair;
  readonly topic: string;
}

/**
 * Reports broken overlay data paths between nodes. Each path is listed once, under the node at fault if that is known.
 */
export function pathProblems(view: StoreView, nowMs: number): Problem[] {
  const nodes = [...view.all("node")];
  const leader = nodes.find(({ managerStatus }) => managerStatus?.leader);
  const faults = new Map<string, Fault>();
  for (const pair of evaluateDataPaths(nodes, nowMs, reportsIn(view, nowMs))) {
    // A node without a WireGuard device, or behind NAT, is reported as a problem of its own.
    const hasKnownCause = (node: Node) =>
      pair.isEncrypted
        ? node.description?.tunnelFaults?.obstacle
        : leader && isHiddenByNat(node, leader);
    if (pair.nodes.some(hasKnownCause)) continue;
    const [first, second] = pair.nodes;
    const [node, peer] = pair.culprit === second ? [second, first] : [first, second];
    const transport = pair.isEncrypted ? "wireguard" : "vxlan";
    const topic = pair.passesSmallPackets ? "mtu" : transport;
    const fault = faults.get(`${node.id}/${topic}`) ?? { node, peers: [], pair, topic };
    if (!fault.peers.includes(peer)) fault.peers.push(peer);
    faults.set(`${node.id}/${topic}`, fault);
  }
  const vxlanPort = view.cluster()?.networkDefaults?.vxlanPort || defaultVxlanPort;
  return [...faults.values()].map((fault) => {
    const peerIds = fault.peers.map(({ id }) => id);
    return withSources(describe(fault, vxlanPort), peerIds);
  });
}

// Includes failed WireGuard handshakes, which show up before any task runs.
function reportsIn(view: StoreView, nowMs: number): (node: Node) => BrokenPath[] {
  const ids = new Map([...view.all("node")].map(({ id }) => [tunnelAddressOf(id, view), id]));
  const downAfterMs = silentPeriodsMax * clusterSettingsOf(view.cluster()).heartbeatPeriodMs;
  const reportOf = ({ description }: Node): BrokenPath[] => [
    ...(description?.tunnelFaults?.silentPeers ?? [])
      .flatMap((address) => ids.get(address) ?? [])
      .map((nodeId) => ({ nodeId, isEncrypted: true, passesSmallPackets: false })),
    ...(description?.dataPaths?.broken ?? []),
  ];
  return (node) =>
    reportOf(node).filter(({ nodeId, passesSmallPackets, sinceMs = 0 }) => {
      const peer = view.get("node", nodeId);
      if (peer === undefined || nowMs - sinceMs < gracePeriodMs) return false;
      // A dead host looks like a broken path until its node is marked down, so the peer must have shown that it lives.
      return (
        passesSmallPackets ||
        reportOf(peer).some((path) => path.nodeId === node.id) ||
        (peer.status?.state === "READY_NODE" && nowMs - sinceMs >= downAfterMs)
      );
    });
}

function describe({ node, peers, pair, topic }: Fault, vxlanPort: number): Problem {
  const name = hostnameOf(node);
  const subject = nodeSubject(node);
  const names = peers.map(hostnameOf).sort((a, b) => a.localeCompare(b));
  const allNamesText = names.join(", ");
  const path = `between node ${name} and ${allNamesText.length > namesLengthMax ? sortedNameList(names) : allNamesText}`;
  if (pair.passesSmallPackets) {
    const text = `overlay networks lose full-size packets ${path}, because the path's MTU is too low: raise it again, or run "skep network check", which measures it and says how to lower that of the hosts`;
    return problemOf(subject, "data-path", text, topic);
  }
  const portOf = ({ description }: Node) =>
    `${pair.isEncrypted ? description?.wireguardPort || defaultWireguardPort : vxlanPort}/udp`;
  const ports = sortedNameList([...new Set([node, ...peers].map(portOf))]);
  const [networks, protocol] = pair.isEncrypted ? ["encrypted", "WireGuard"] : ["overlay", "VXLAN"];
  const text = `${networks} networks carry nothing ${path} (${ports}): open ${protocol}'s port in all firewalls between them, in both directions`;
  return problemOf(subject, pair.isEncrypted ? "encryption" : "data-path", text, topic);
}
