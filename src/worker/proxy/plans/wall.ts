import { addressOf } from "../../../base/ip.ts";
import type { EndpointAssignment } from "../../../gen/skep/EndpointAssignment.ts";
import type { Chain } from "../../../network/kernel/plan-table.ts";

/**
 * Pure: the chains in the ingress network's namespace that let the user `uid` connect only to the routed ports of
 * tasks. Tasks count before they serve, so these rules do not change when one begins or ends to.
 */
export function planProxyWall(endpoints: Iterable<EndpointAssignment>, uid: number): Chain[] {
  const targets = new Set<string>();
  for (const { address, routed } of endpoints) {
    for (const port of routed?.ports ?? []) targets.add(`${addressOf(address)} . ${port}`);
  }
  return [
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
        "meta l4proto tcp reject with tcp reset",
        "drop",
      ],
    },
  ];
}
