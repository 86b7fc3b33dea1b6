import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import { portCandidates, portsClash } from "../../../src/local-networks/choose-ports.ts";
import { freeLinkName } from "../../../src/local-networks/free-link-name.ts";
import { planLocalRules } from "../../../src/local-networks/local-rules.ts";
import type { BoundPort } from "../../../src/local-networks/local-state.ts";
import {
  planBridge,
  planDefaultRoute,
  planEndpoint,
} from "../../../src/local-networks/plan-local-links.ts";
import { PortBinder } from "../../../src/local-networks/port-binder.ts";
import type { Chain } from "../../../src/network/kernel/plan-table.ts";
import { hostNames } from "../../../src/network/names.ts";
import { aLocalNetwork, aLocalSandbox } from "../../support/networks/local-network-builders.ts";

const names = hostNames("a1b2c3d4");
const tcp = (hostPort: number, hostIp = "0.0.0.0"): BoundPort => ({
  ...{ protocol: "tcp", hostIp, hostPort, containerPort: 80 },
});

const rulesOf = (chains: readonly Chain[], name: string) =>
  chains.find((chain) => chain.name === name)?.rules;

describe("planLocalRules", () => {
  const app = aLocalNetwork();
  const closed = aLocalNetwork({
    id: "n2",
    subnet: "172.21.0.0/16",
    internal: true,
    bridge: "br-closed",
  });

  it("isolates networks from each other, and internal networks from the outside", () => {
    assert.deepEqual(rulesOf(planLocalRules([app, closed], []), "wall"), [
      'iifname "br-app" oifname "br-app" accept',
      'iifname "br-closed" oifname "br-closed" accept',
      'iifname { "br-closed" } drop',
      'oifname { "br-closed" } drop',
      'iifname { "br-app", "br-closed" } ct state established,related accept',
      'oifname { "br-app", "br-closed" } ct state established,related accept',
      'oifname { "br-app", "br-closed" } ct status dnat accept',
      'oifname { "br-app", "br-closed" } drop',
    ]);
  });
  it("masquerades outgoing traffic unless an option turns it off", () => {
    const meet =
      'oifname "br-app" ip saddr { 127.0.0.0/8, 172.20.0.0/16 } ct status dnat masquerade';
    assert.deepEqual(rulesOf(planLocalRules([app, closed], []), "source"), [
      meet,
      'ip saddr 172.20.0.0/16 oifname != "br-app" masquerade',
    ]);
    const routed = {
      ...app,
      options: { "com.docker.network.bridge.enable_ip_masquerade": "false" },
    };
    assert.deepEqual(rulesOf(planLocalRules([routed], []), "source"), [meet]);
  });
  it("publishes ports on all addresses and on a single one", () => {
    const one = aLocalSandbox("n1", "172.20.0.2", { ports: [tcp(8080), tcp(8081, "127.0.0.1")] });
    const two = aLocalSandbox("n1", "172.20.0.3", {
      ports: [{ ...tcp(53), protocol: "udp" }, tcp(80)],
    });
    const rules = [
      "ip daddr 127.0.0.1 tcp dport 8081 dnat to 172.20.0.2:80",
      "fib daddr type != local return",
      "udp dport 53 dnat to 172.20.0.3:80",
      "tcp dport 80 dnat to 172.20.0.3:80",
      "tcp dport 8080 dnat to 172.20.0.2:80",
    ];
    const chains = planLocalRules([app], [one, two]);
    assert.deepEqual(rulesOf(chains, "publish_local"), rules);
    assert.deepEqual(rulesOf(chains, "publish"), ["ip daddr 127.0.0.0/8 return", ...rules]);
  });
  it("publishes ports through the first network that is not internal", () => {
    const one = aLocalSandbox("n2", "172.21.0.2", { ports: [tcp(8080)] });
    assert.deepEqual(rulesOf(planLocalRules([app, closed], [one]), "publish_local"), [
      "fib daddr type != local return",
    ]);
    const both = {
      ...one,
      endpoints: [...one.endpoints, ...aLocalSandbox("n1", "172.20.0.9").endpoints],
    };
    assert.ok(
      rulesOf(planLocalRules([app, closed], [both]), "publish")?.includes(
        "tcp dport 8080 dnat to 172.20.0.9:80",
      ),
    );
  });
});

describe("links of local networks", () => {
  const network = aLocalNetwork({ options: { "com.docker.network.driver.mtu": "1400" } });

  it("creates a bridge with the gateway's address, or updates it", () => {
    const repaired = [
      "addr replace 172.20.0.1/16 dev br-app",
      "link set br-app address 02:42:ac:14:00:01 mtu 1400 up",
      "link set br-app type bridge group_fwd_mask 0x4000",
    ];
    assert.deepEqual(planBridge(network, true), repaired);
    assert.deepEqual(planBridge(network, false), [
      "link add br-app address 02:42:ac:14:00:01 type bridge mcast_snooping 0",
      ...repaired,
    ]);
  });
  it("connects a sandbox to the bridge", () => {
    const endpoint = {
      ...{ endpointId: "", networkId: "n1", aliases: [], address: "172.20.0.2" },
      ...{ mac: "02:42:ac:14:00:02", link: "eth1", port: "skt1v000001" },
    };
    assert.deepEqual(planEndpoint(endpoint, network, "/x/c"), {
      hostLines: [
        "link add skt1v000001 mtu 1400 type veth peer name eth1 mtu 1400 address 02:42:ac:14:00:02 netns /x/c",
      ],
      portLines: [
        "link set skt1v000001 master br-app up",
        "link set skt1v000001 type bridge_slave hairpin on",
      ],
      lines: ["addr add 172.20.0.2/16 brd + dev eth1", "link set eth1 up"],
    });
    const apart = { ...network, options: { "com.docker.network.bridge.enable_icc": "false" } };
    assert.match(planEndpoint(endpoint, apart, "/x/c").portLines[1] ?? "", /isolated on$/);
    assert.deepEqual(planDefaultRoute({ endpoint, network }), [
      "route replace default via 172.20.0.1 dev eth1",
    ]);
    assert.deepEqual(planDefaultRoute(undefined), []);
  });
  it("have unique names of at most 15 bytes", () => {
    const id = "0123456789ab".padEnd(64, "0");
    const first = freeLinkName(names.localPortPrefix, id, new Set());
    assert.equal(first.length, 15);
    assert.equal(freeLinkName(names.localPortPrefix, id, new Set([first])), "ska1b2c3v123456");
  });
});

describe("published ports of local networks", () => {
  it("conflict if port, protocol and address overlap", () => {
    const rows: readonly [BoundPort, BoundPort, boolean][] = [
      [tcp(80), tcp(80), true],
      [tcp(80), tcp(80, "127.0.0.1"), true],
      [tcp(80, "127.0.0.1"), tcp(80, "10.0.0.1"), false],
      [tcp(80), tcp(81), false],
      [tcp(80), { ...tcp(80), protocol: "udp" }, false],
    ];
    for (const [a, b, want] of rows) assert.equal(portsClash(a, b), want);
  });
  it("are tried once each, beginning after the last one assigned", () => {
    const all = [...portCandidates(40_000)];
    assert.deepEqual(
      [all[0], all.at(-1), all.length, new Set(all).size],
      [40_001, 40_000, 28_232, 28_232],
    );
    assert.equal(portCandidates(0).next().value, 32_768);
    assert.equal(portCandidates(60_999).next().value, 32_768);
  });

  const binder = (parts: Partial<ConstructorParameters<typeof PortBinder>[0]> = {}) =>
    new PortBinder({
      isPublished: () => false,
      sandboxes: () => [],
      bindFailure: async () => undefined,
      ...parts,
    });
  const request = { containerPort: 80, protocol: "tcp" as const };

  it("use the requested host port and address", async () => {
    const requests = [request, { ...request, hostPort: 80, hostIp: "127.0.0.1" }, request];
    const bound = await binder().bind(requests, "10.0.0.1");
    assert.deepEqual(
      bound.map(({ hostIp, hostPort }) => `${hostIp}:${hostPort}`),
      ["10.0.0.1:32768", "127.0.0.1:80", "10.0.0.1:32769"],
    );
  });
  it("skip ports in use if the host port is chosen automatically", async () => {
    const mine = binder({
      isPublished: (_, port) => port === 32_768,
      sandboxes: () => [aLocalSandbox("n1", "172.20.0.2", { ports: [tcp(32_769)] })],
      bindFailure: async (_, port) => (port === 32_770 ? "EADDRINUSE" : undefined),
    });
    const [bound] = await mine.bind([request], "0.0.0.0");
    assert.equal(bound?.hostPort, 32_771);
  });
  const taken = /^Bind for 0\.0\.0\.0:80 failed: port is already allocated$/;
  const refusals = [
    {
      name: "in use by a container",
      given: { sandboxes: () => [aLocalSandbox("n", "1", { ports: [tcp(80)] })] },
      want: taken,
    },
    { name: "published by the swarm", given: { isPublished: () => true }, want: taken },
    {
      name: "in use by another program",
      given: { bindFailure: async () => "EADDRINUSE" },
      want: /0\.0\.0\.0:80\/tcp: address already in use$/,
    },
    {
      name: "on an address that the node does not have",
      given: { bindFailure: async () => "EADDRNOTAVAIL" },
      want: /cannot assign requested address$/,
    },
  ];
  for (const { name, given, want } of refusals) {
    it(`are refused when they are ${name}`, async () => {
      const call = binder(given).bind([{ ...request, hostPort: 80 }], "0.0.0.0");
      await assert.rejects(
        call,
        (error) => error instanceof ClusterError && want.test(error.message),
      );
    });
  }
  it("are refused if one container publishes them twice, and on malformed addresses", async () => {
    const port = { ...request, hostPort: 80 };
    await assert.rejects(binder().bind([port, port], "0.0.0.0"), {
      message: "Bind for 0.0.0.0:80 failed: port is already allocated",
    });
    await assert.rejects(
      binder().bind([{ ...port, hostIp: "::g" }], "0.0.0.0"),
      /use an IPv4 or IPv6 address/,
    );
    await assert.rejects(
      binder({ bindFailure: async () => "EADDRINUSE" }).bind([request], "0.0.0.0"),
      {
        code: "RESOURCE_EXHAUSTED",
      },
    );
  });
});
