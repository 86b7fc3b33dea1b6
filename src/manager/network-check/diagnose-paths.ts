import type { NetworkProblem } from "../../gen/skep/NetworkProblem.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import { type Path, type ProbeOutcome, summaryOf } from "./paths.ts";
import { testNetworkId } from "./plan-commands.ts";

const natHint =
  ' If a router between the nodes changes source addresses, admit its own with "skep swarm update --data-path-from nodes,ADDRESS".';

/** Round trips within a region take a few milliseconds; one of this length is a problem. */
export const slowMs = 150;
const lossPercentMin = 1;

/**
 * Diagnoses the paths (one per network) between two nodes, comparing them to identify the cause. Failed host-to-host
 * pings are ignored while the overlay networks work, because many firewalls drop or rate-limit ICMP.
 */
export function diagnosePaths(paths: readonly Path[], vxlanPort: number): NetworkProblem[] {
  const overlays = paths.filter(({ network }) => network !== undefined);
  const hosts = paths.find(({ network }) => network === undefined);
  const hostMtuProblems = hosts === undefined ? [] : mtuProblems(hosts);
  const pathsToDiagnose = overlays.length > 0 ? overlays : paths;
  return [
    ...hostMtuProblems,
    ...tcpProblems(overlays, vxlanPort),
    ...pathsToDiagnose.flatMap((path) => [
      ...reachabilityProblems(path, paths, vxlanPort),
      // An MTU problem between the hosts already explains any on their overlay networks.
      ...(hostMtuProblems.length > 0 ? [] : mtuProblems(path, hosts)),
      ...qualityProblems(path),
    ]),
  ];
}

function reachabilityProblems(
  path: Path,
  all: readonly Path[],
  vxlanPort: number,
): NetworkProblem[] {
  const silent = path.outcomes.filter(({ received }) => received === 0);
  const [first] = silent;
  if (first === undefined) return [];
  const hosts = all.find(({ network }) => network === undefined)?.outcomes ?? [];
  // If nothing passes at all, the cause may also be a wrong route between the hosts.
  const suspects = hasReplies(path) ? silent : [...hosts, ...silent];
  const misrouted = suspects.find(({ wrongRoute }) => wrongRoute !== "");
  if (misrouted !== undefined) return [routeProblem(misrouted)];
  const encrypted = isEncrypted(path.network);
  const isPortOpen = all.some(
    (other) => other.network && isEncrypted(other.network) === encrypted && hasReplies(other),
  );
  const isSameNode = path.nodes[0].id === path.nodes[1].id;
  if (isPortOpen || isSameNode) {
    const more =
      silent.length > 1 ? `; ${silent.length} probes ${describeNodePair(path)} failed in all` : "";
    return [
      {
        kind: "container",
        problem: `On ${describeNetwork(path)}, ${first.from.name} gets no answer from ${first.to.name} (${first.to.address})${more}.`,
        remedy: `Look for a firewall or a changed link inside these containers, or restart them.${encrypted || isSameNode ? "" : natHint}`,
      },
    ];
  }
  const ports = path.nodes.map((node) => {
    const { wireguardPort, dataPathAddress } = node.description ?? {};
    return `${encrypted ? wireguardPort : vxlanPort}/udp of ${hostnameOf(node)} (${dataPathAddress})`;
  });
  const openPortsHint = `Open ${ports.join(" and ")} in all firewalls between them`;
  if (!all.some(hasReplies)) {
    return [
      {
        kind: "unreachable",
        problem: `Nothing passes ${describeNodePair(path)}, not even an echo request between the hosts.`,
        remedy: `${openPortsHint}. If the hosts cannot reach these addresses, correct their routes, or join again with another --data-path-addr.`,
      },
    ];
  }
  return path.network === undefined
    ? []
    : [
        {
          kind: "port",
          problem: `The port of ${encrypted ? "encrypted" : "overlay"} networks seems blocked ${describeNodePair(path)}: the hosts reach each other, but nothing passes that port.`,
          remedy: `${openPortsHint}. "skep system doctor" on each node shows whether its own firewall is the cause.`,
        },
      ];
}

function routeProblem({ from, to, wrongRoute }: ProbeOutcome): NetworkProblem {
  const route =
    wrongRoute === "none"
      ? "is missing"
      : `uses the link ${wrongRoute} instead of the one with ${from.address}`;
  return {
    kind: "route",
    problem: `The route from ${from.name} to ${to.name} (${to.address}) ${route}.`,
    remedy: `Run "ip route get ${to.address}" in ${from.name} and correct the route. If the subnet of another network hides it, give that network another --subnet.`,
  };
}

function mtuProblems(path: Path, hosts?: Path): NetworkProblem[] {
  const belowMtu = path.outcomes.filter(({ pathMtu, mtu }) => pathMtu > 0 && pathMtu < mtu);
  if (belowMtu.length === 0) return [];
  const { pathMtu } = summaryOf(path);
  const mtu = Math.max(...belowMtu.map((outcome) => outcome.mtu));
  const isHostMtu = path.network === undefined || path.network.id === testNetworkId;
  const hostMtu = Math.max(mtu, ...(hosts?.outcomes ?? []).map((outcome) => outcome.mtu));
  const encapsulationBytes = hostMtu - mtu;
  return [
    {
      kind: "mtu",
      problem: `On ${describeNetwork(path)}, packets of more than ${pathMtu} bytes are lost ${describeNodePair(path)}, but the MTU is ${mtu}, so large transfers are slow or hang.`,
      remedy: isHostMtu
        ? `Run "ip link set LINK mtu ${pathMtu + encapsulationBytes}" on both hosts and restart skepd and their containers, or raise the MTU of the network between them.`
        : `Create the network again with --opt com.docker.network.driver.mtu=${pathMtu}, or give the hosts' links the MTU of the network between them.`,
    },
  ];
}

/** Reports a problem only if all TCP probes fail, because a container's own firewall may drop individual ones. */
function tcpProblems(overlays: readonly Path[], vxlanPort: number): NetworkProblem[] {
  const unencrypted = overlays.filter(({ network }) => !isEncrypted(network));
  const [path] = unencrypted;
  const answered = unencrypted
    .flatMap(({ outcomes }) => outcomes)
    .filter(({ sent, received }) => sent > 0 && received === sent);
  if (path === undefined || path.nodes[0].id === path.nodes[1].id) return [];
  if (answered.length === 0 || !answered.every(({ tcpFails }) => tcpFails)) return [];
  return [
    {
      kind: "tcp",
      problem: `On overlay networks, echo requests pass ${describeNodePair(path)}, but TCP does not. The usual cause is a network card that gives VXLAN packets wrong checksums, as VMware's vmxnet3 does.`,
      remedy: `Run "ethtool -K LINK tx-checksum-ip-generic off" on both hosts, and repeat it at each boot. If VMware NSX uses the port ${vxlanPort}/udp itself, create the swarm with another --data-path-port.`,
    },
  ];
}

function qualityProblems(path: Path): NetworkProblem[] {
  const outcomes = path.outcomes.filter((outcome) => outcome.received > 0);
  if (outcomes.length === 0) return [];
  const { sent, received, latencyMs } = summaryOf({ ...path, outcomes });
  const lossPercent = (100 * (sent - received)) / sent;
  const problems: NetworkProblem[] = [];
  if (lossPercent >= lossPercentMin) {
    problems.push({
      kind: "loss",
      problem: `On ${describeNetwork(path)}, ${Math.round(lossPercent)} % of the requests ${describeNodePair(path)} get no answer.`,
      remedy:
        'Look for errors and drops with "ip -s link" on the hosts, and for an overloaded link or a rate limit between them.',
    });
  }
  if (latencyMs >= slowMs) {
    problems.push({
      kind: "latency",
      problem: `On ${describeNetwork(path)}, a round trip ${describeNodePair(path)} takes ${Math.round(latencyMs)} ms.`,
      remedy:
        "Look for an overloaded host or link. If the hosts are far apart, keep services that talk to each other together with --constraint.",
    });
  }
  return problems;
}

function hasReplies({ outcomes }: Path): boolean {
  return outcomes.some(({ received }) => received > 0);
}

function describeNodePair({ nodes: [a, b] }: Path): string {
  return a.id === b.id
    ? `within ${hostnameOf(a)}`
    : `between ${hostnameOf(a)} and ${hostnameOf(b)}`;
}

function describeNetwork({ network }: Path): string {
  return network === undefined
    ? "the hosts' network"
    : `network ${network.spec?.annotations?.name}`;
}
