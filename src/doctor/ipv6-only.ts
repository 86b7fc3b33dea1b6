import type { HostProblem } from "../network/firewall/describe-refusal.ts";

/** The state of a host that gets further with IPv6 than with IPv4. */
export interface Ipv6OnlyHost {
  /** Why some containers have no outbound IPv6 address. */
  readonly fault: string | undefined;
}

/** What no setting of Skep can provide on an IPv6-only host. It is not a problem, because the host may be meant so. */
export const ipv6OnlyNote: HostProblem = {
  problem:
    "this host is IPv6-only: it has no IPv4 default route, so containers and builds connect out over IPv6",
  effect:
    "Registries, Git servers and other sites that have only IPv4 are out of reach, and visitors need IPv6.",
  remedy:
    "to reach such sites, give the host a name server with DNS64 and a NAT64 gateway, or an IPv4 default route",
};

export function ipv6OnlyProblems(host: Ipv6OnlyHost | undefined): HostProblem[] {
  if (host?.fault === undefined) return [];
  return [
    {
      problem: `this host is IPv6-only, and outbound IPv6 for containers cannot be set up: ${host.fault}`,
      effect: "Containers and builds may reach nothing outside this host.",
      remedy:
        'remove the cause, which "journalctl -u skepd" shows in full; skepd tries again every 30 s',
    },
  ];
}
