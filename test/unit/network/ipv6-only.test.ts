import type { LocalNetwork, LocalSandbox } from "../../../src/local-networks/local-state.ts";
import { outboundLinkOf } from "../../../src/local-networks/outbound-link.ts";
import { expectedPackets, outgoingLink } from "../../../src/network/firewall/expected-packets.ts";
import { nextIsIpv6Only } from "../../../src/network/ipv6-only/connectivity.ts";
import { outboundAddress } from "../../../src/network/ipv6-only/plan-outbound.ts";
import { aLocalNetwork, aLocalSandbox } from "../../support/networks/local-network-builders.ts";
import { table } from "../../support/tables.ts";

const [ipv4, ipv6] = ["10.0.0.5", "2001:db8::5"];

table(
  "whether a host is IPv6-only",
  ({
    routes = [],
    links = [],
    was = false,
  }: {
    routes?: string[];
    links?: string[];
    was?: boolean;
  }) => nextIsIpv6Only(was, { ofDefaultRoutes: routes, ofLinks: [...routes, ...links] }),
  {
    "only an IPv6 default route": [{ routes: [ipv6] }, true],
    "a private IPv4 network besides": [{ routes: [ipv6], links: [ipv4] }, true],
    "an IPv4 default route from a link-local address": [{ routes: ["169.254.7.7", ipv6] }, true],
    "an IPv6 network without a router": [{ links: ["127.0.0.1", "fd00::5"] }, true],
    "both default routes": [{ routes: [ipv4, ipv6], was: true }, false],
    "only an IPv4 default route": [{ routes: [ipv4], links: [ipv6], was: true }, false],
    "both families without a router": [{ links: [ipv4, ipv6], was: true }, false],
    "an IPv6 router that assigns no address": [{ routes: ["fe80::5%eth0"], links: [ipv4] }, false],
    "no address yet": [{ links: ["127.0.0.1", "::1"] }, false],
    "a link that has gone down": [{ links: ["127.0.0.1", "::1"], was: true }, true],
  },
);

table("the outbound address", outboundAddress, {
  "ends with the IPv4 address": ["172.18.1.2", "2001:2:0:736b::ac12:102"],
});

interface Container {
  readonly network?: Partial<LocalNetwork>;
  readonly sandbox?: Partial<LocalSandbox>;
  readonly address6?: string;
}

const link = { namespacePath: "/ns", link: "eth0", bridge: "br-app", address: "172.20.0.2" };
const unmasqueraded = { "com.docker.network.bridge.enable_ip_masquerade": "false" };

table(
  "the outbound link of a container on a local network",
  ({ network, sandbox, address6 }: Container) => {
    const endpoints = aLocalSandbox("n1", link.address).endpoints.map((endpoint) => ({
      ...endpoint,
      ...(address6 && { address6 }),
    }));
    return outboundLinkOf(
      "/ns",
      { ...sandbox, endpoints },
      new Map([["n1", aLocalNetwork(network)]]),
    );
  },
  {
    "on a bridge": [{}, link],
    "with a unique local address": [{ address6: "fd00:6::2" }, link],
    "with a global address": [{ address6: "2001:db8:6::2" }, undefined],
    "on an internal network": [{ network: { internal: true } }, undefined],
    "without masquerading": [{ network: { options: unmasqueraded } }, undefined],
    "on macvlan": [{ network: { driver: "macvlan", bridge: "" } }, undefined],
    "that is a task": [{ sandbox: { taskNamespace: "/task" } }, undefined],
  },
);

table(
  "the families in which the firewall must accept the manager's port, a site, and outbound traffic",
  ([address, family]: [string, 4 | 6]) =>
    expectedPackets({
      ...{ links: [], outgoing: "eth0", bridge: "skbr", family },
      traffic: { address, managerPort: 2377, vxlanPort: 0, sitePorts: [443] },
    }).map((packet) => packet.family ?? 4),
  {
    "on an IPv6-only host": [
      [ipv6, 6],
      [6, 6, 6],
    ],
    "in a swarm on its private IPv4 network": [
      [ipv4, 6],
      [4, 6, 6],
    ],
    "in an IPv6 swarm of dual-stack hosts": [
      [ipv6, 4],
      [6, 4, 4],
    ],
  },
);

table("the outgoing link", (routes: { dst: string; dev: string }[]) => outgoingLink(routes, []), {
  "is that of the IPv6 default route, which is listed last": [
    [
      { dst: "fd00::/64", dev: "eth1" },
      { dst: "default", dev: "eth0" },
    ],
    "eth0",
  ],
});
