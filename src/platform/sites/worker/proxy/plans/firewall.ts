import { addressOf } from "../../../../../base/ip.ts";
import type { EndpointAssignment } from "../../../../../gen/skep/EndpointAssignment.ts";
import type { Chain } from "../../../../../network/kernel/plan-table.ts";
import { networkBridge } from "../../../../../network/names.ts";
import { peerPorts } from "./peer-failover.ts";

/**
 * The nftables chains in the ingress namespace that restrict `uid` to the routed ports of tasks and to other proxies.
 * Non-serving tasks are included, so that the rules do not change when a task starts or stops serving.
 */
export function planProxyFirewall(endpoints: Iterable<EndpointAssignment>, uid: number): Chain[] {
  const targets = new Set<string>();
  const nodes = new Set<string>();
  for (const { address, routed, taskId } of endpoints) {
    const isNodeAddress = taskId === "";
    if (isNodeAddress) nodes.add(addressOf(address));
    for (const port of routed?.ports ?? []) targets.add(`${addressOf(address)} . ${port}`);
  }
  const toProxy = `tcp dport { ${Object.values(peerPorts).join(", ")} }`;
  const acceptNodes = (match: string) =>
    nodes.size === 0 ? [] : [`${toProxy} ${match} { ${[...nodes].join(", ")} } accept`];
  return [
    {
      // The peer ports trust the caller about the client's address and scheme, so only nodes may connect.
      name: "received",
      hook: "type filter hook input priority 0",
      rules: [
        ...acceptNodes(`iifname "${networkBridge}" ip saddr`),
        `${toProxy} reject with tcp reset`,
      ],
    },
    {
      name: "sent",
      hook: "type filter hook output priority 0",
      rules: ["ct state established,related accept", `meta skuid ${uid} goto from_proxy`],
    },
    {
      name: "from_proxy",
      rules: [
        ...(targets.size === 0
          ? []
          : [`ip daddr . tcp dport { ${[...targets].join(", ")} } accept`]),
        ...acceptNodes("ip daddr"),
        "meta l4proto tcp reject with tcp reset",
        "drop",
      ],
    },
  ];
}
