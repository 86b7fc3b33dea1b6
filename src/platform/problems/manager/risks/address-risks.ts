import { fewNames } from "../../../../base/lists.ts";
import { shellWord } from "../../../../base/shell-word.ts";
import type { AddressRisk } from "../../../../gen/skep/AddressRisk.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import { isProxyNode, proxySettingsOf } from "../../../../model/routes/proxy-nodes.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  floatingAddressesOf,
  planAddresses,
} from "../../../sites/manager/floating/choose-holder.ts";
import { describeAddressBlockers } from "../../../sites/manager/floating/list-addresses.ts";
import { addHostCommand, nodeCliRef } from "./remedy-text.ts";

/** The DNS addresses of each routed host. The list is empty if they are unknown. */
export type SiteAddresses = ReadonlyMap<string, readonly string[]>;

/**
 * Finds the addresses that would stop answering if the node failed. `simulated` is a view in which the node is down.
 */
export function addressRisks(
  simulated: StoreView,
  node: Node,
  sites: SiteAddresses,
): AddressRisk[] {
  return [...floatingRisks(simulated, node, sites), ...fixedRisks(simulated, node, sites)];
}

function floatingRisks(simulated: StoreView, node: Node, sites: SiteAddresses): AddressRisk[] {
  const held = floatingAddressesOf(simulated)
    .filter(({ nodeId }) => nodeId === node.id)
    .map(({ ip }) => ip);
  if (held.length === 0) return [];
  const settings = proxySettingsOf(simulated.cluster()?.spec);
  const planned = planAddresses(simulated, () => "connected").filter(({ ip }) => held.includes(ip));
  return planned.flatMap(({ ip, nodeId, isRestored, hook }) => {
    const toRisk = (reason: string, remedy: string): AddressRisk => ({
      risk: { text: `the floating address ${ip} ${reason}`, remedy },
      address: ip,
      isFloating: true,
      sites: sitesAt(sites, ip),
    });
    if (isRestored)
      return toRisk("does not move since the restore", `run "skep swarm address add ${ip}"`);
    if (hook !== "" && simulated.byName("service", hook) === undefined) {
      return toRisk(
        `does not move, because its hook ${hook} is gone`,
        `run "skep swarm address add --hook SERVICE ${ip}"`,
      );
    }
    const successor = nodeId === node.id ? undefined : simulated.get("node", nodeId);
    if (successor === undefined) {
      const others = [...simulated.all("node")].filter(({ id }) => id !== node.id);
      const why = others.length > 0 ? ` (${describeAddressBlockers(others, ip)})` : "";
      return toRisk(
        `has no other node to go to${why}`,
        `add a host in its network with ${addHostCommand}`,
      );
    }
    return sites.size === 0 || isProxyNode(successor, settings)
      ? []
      : toRisk("goes to a node that serves no routes", proxyRemedy(simulated, successor));
  });
}

/** The risks for sites that clients reach at the node's own IP addresses, which cannot move. */
function fixedRisks(simulated: StoreView, node: Node, sites: SiteAddresses): AddressRisk[] {
  const settings = proxySettingsOf(simulated.cluster()?.spec);
  if (sites.size === 0 || !isProxyNode(node, settings)) return [];
  const floating = floatingAddressesOf(simulated).map(({ ip }) => ip);
  const floatingRemedy =
    floating.length > 0
      ? `point DNS at ${floating[0]}, or at another address of "skep swarm address ls"`
      : 'run "skep swarm address add ADDRESS", and point DNS at that address';
  const toRisk = (
    address: string,
    names: string[],
    text: string,
    remedy = floatingRemedy,
  ): AddressRisk[] => {
    if (names.length === 0) return [];
    const risk = { text: `visitors of ${fewNames(names)} ${text}`, remedy };
    return [{ risk, address, isFloating: false, sites: names }];
  };
  const all = [...simulated.all("node")];
  const others = all.filter((other) => !isDown(other));
  const nodeAddress = node.status?.addr ?? "";
  if (!others.some((other) => isProxyNode(other, settings))) {
    return toRisk(
      nodeAddress,
      [...sites.keys()],
      "get no answer, because no other node serves routes",
      proxyRemedy(simulated, others[0]),
    );
  }
  const confirmedRisks = ipsOf(node)
    .filter((ip) => !floating.includes(ip))
    .flatMap((ip) =>
      toRisk(ip, sitesAt(sites, ip), `get no answer at ${ip}, to which DNS sends them`),
    );
  const hasLoadBalancer =
    settings.proxyProtocolFrom.length > 0 || settings.trustedProxies.length > 0;
  // Either of these would explain why DNS lists an address that no node has.
  if (floating.length > 0 || hasLoadBalancer) return confirmedRisks;
  // Behind a provider's NAT, a host does not know its public address, so an unknown address may be this host's.
  const known = new Set(all.flatMap(ipsOf));
  const sitesAtUnknownIps = [...sites]
    .filter(([, ips]) => !ips.some((ip) => known.has(ip)))
    .map(([name]) => name);
  return [
    ...confirmedRisks,
    ...toRisk(nodeAddress, sitesAtUnknownIps, "get no answer if DNS sends them to this host"),
  ];
}

function proxyRemedy(view: StoreView, node: Node | undefined): string {
  const { nodes: proxyNodeLabel } = proxySettingsOf(view.cluster()?.spec);
  if (node === undefined || proxyNodeLabel === undefined)
    return `add a host with ${addHostCommand}`;
  return `run "skep node update --label-add ${shellWord(`${proxyNodeLabel.key}=${proxyNodeLabel.value ?? "true"}`)} ${nodeCliRef(view, node)}"`;
}

function ipsOf({ status, description }: Node): string[] {
  return [...new Set([status?.addr ?? "", ...(description?.addresses?.ips ?? [])])];
}

function sitesAt(sites: SiteAddresses, ip: string): string[] {
  return [...sites].filter(([, ips]) => ips.includes(ip)).map(([name]) => name);
}
