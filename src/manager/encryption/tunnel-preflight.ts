import { failedPrecondition } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { TunnelTrialResult } from "../../gen/skep/TunnelTrialResult.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { StoreView } from "../../store/store-view.ts";
import { requireLeaderComponent } from "../common/not-leader.ts";
import { nodesOn } from "./switch-encryption.ts";

/** Maximum number of faults listed in the error. The rest are only counted. */
const listedFaultsMax = 5;

/** Runs the WireGuard test on the nodes. Both maps are keyed by node id. */
export interface TunnelProber {
  preflightTunnel(
    endpoints: ReadonlyMap<string, string>,
    needsIpv6: boolean,
  ): Promise<ReadonlyMap<string, TunnelTrialResult>>;
}

export interface TunnelPreflightDeps {
  readonly store: { view(): StoreView };
  readonly probeCommands?: () => TunnelProber | undefined;
}

/**
 * Before encrypting networks, checks that WireGuard works between their nodes, which would otherwise lose connectivity.
 * Throws FAILED_PRECONDITION, listing what must be fixed first.
 */
export async function preflightTunnel(
  networks: Iterable<Network>,
  subject: string,
  { store, probeCommands }: TunnelPreflightDeps,
): Promise<void> {
  const unencrypted = [...networks].filter(
    (network) => isOverlay(network) && !isEncrypted(network),
  );
  const all = unencrypted.length === 0 ? [] : nodesOn(store.view(), unencrypted);
  const nodes = all.filter(({ status, description }) => description && status?.state !== "DOWN");
  if (nodes.length === 0) return;
  const results = await requireLeaderComponent(probeCommands?.()).preflightTunnel(
    new Map(nodes.map((node) => [node.id, wireguardEndpointOf(node)])),
    unencrypted.some(({ spec }) => spec?.ipv6Enabled),
  );
  const faults = evaluateTunnelPreflight(nodes, results);
  if (faults.length === 0) return;
  const more =
    faults.length > listedFaultsMax ? [`${faults.length - listedFaultsMax} more faults`] : [];
  const text = [...faults.slice(0, listedFaultsMax), ...more].join("; ");
  throw failedPrecondition(`${subject} cannot be encrypted yet: ${text}`);
}

/** Lists the faults that block encryption. `results` is keyed by node id; each `reached` holds indexes into `nodes`. */
export function evaluateTunnelPreflight(
  nodes: readonly Node[],
  results: ReadonlyMap<string, TunnelTrialResult>,
): string[] {
  const faults: string[] = [];
  // A node whose tunnel is already in use cannot send test packets from its WireGuard port.
  const senders: { node: Node; index: number; reached: ReadonlySet<number> }[] = [];
  for (const [index, node] of nodes.entries()) {
    const result = results.get(node.id);
    const name = hostnameOf(node);
    // `obstacle` is the reason why the node cannot set up the tunnel, or "".
    if (result === undefined) faults.push(`node ${name} does not answer: start its daemon`);
    else if (result.obstacle !== "") faults.push(`on node ${name} ${result.obstacle}`);
    else if (!result.isInUse) senders.push({ node, index, reached: new Set(result.reached) });
  }
  for (const [position, sender] of senders.entries()) {
    // Check each pair once. A pair fails only if neither node reached the other.
    const other = senders
      .slice(position + 1)
      .find(({ index, reached }) => !sender.reached.has(index) && !reached.has(sender.index));
    if (other === undefined) continue;
    const [a, b] = [sender, other].map(
      ({ node }) => `${hostnameOf(node)} (${wireguardEndpointOf(node)})`,
    );
    faults.push(`no UDP passes between ${a} and ${b}: open these ports in all firewalls`);
  }
  return faults;
}

function wireguardEndpointOf({ description }: Node): string {
  return formatHostPort(description?.dataPathAddress ?? "", description?.wireguardPort ?? 0);
}
