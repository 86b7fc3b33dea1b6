import assert from "node:assert/strict";
import { hostNames } from "../../../src/network/names.ts";
import { planHolders } from "../../../src/overlay/host/held-ports.ts";
import { planHostRules } from "../../../src/overlay/host/host-rules.ts";
import { planServiceRelays } from "../../../src/overlay/host/ipv6-rules.ts";
import { meshPortOf, withMeshPorts } from "../../../src/overlay/state/mesh-ports.ts";
import { emptyNetworkState } from "../../../src/overlay/state/network-state.ts";
import {
  type PublishedPort,
  planPublishedPorts,
} from "../../../src/overlay/state/published-ports.ts";

const open: PublishedPort = {
  protocol: "tcp",
  published: 80,
  mode: "ingress",
  targets: ["10.255.0.5:80"],
};
const on = (hostIp: string, more: Partial<PublishedPort> = {}) => ({ ...open, hostIp, ...more });

describe("the rules of bound ports", () => {
  const rulesOf = (ports: PublishedPort[], chain: string) =>
    planHostRules({
      names: hostNames("test"),
      bridgeSubnet: "172.18.0.0/16",
      ingress: { entry: "172.18.255.254", subnet: "10.255.0.0/16" },
      ports,
    }).find(({ name }) => name === chain)?.rules;

  it("match only the node's own addresses, and loopback only for its own programs", () => {
    const ports = [
      on("127.0.0.1", { meshPort: 40_000 }),
      on("10.0.0.0/24", { mode: "host" }),
      on("::1"),
    ];
    const local = [
      "fib daddr type != local return",
      "ip daddr 10.0.0.0/24 tcp dport 80 dnat to 10.255.0.5:80",
      "ip daddr 127.0.0.1 tcp dport 80 dnat to 172.18.255.254:40000",
    ];
    assert.deepEqual(rulesOf(ports, "publish_local"), local);
    assert.deepEqual(rulesOf(ports, "publish"), ["ip daddr 127.0.0.0/8 return", ...local]);
  });

  it("refuse a port without tasks on its address only", () => {
    assert.deepEqual(rulesOf([on("10.0.0.1", { targets: [] })], "refuse"), [
      "ip daddr 10.0.0.1 tcp dport 80 fib daddr type local reject with tcp reset",
    ]);
  });

  it("relay IPv6 clients on the node's addresses in the subnet, and not for IPv4 ports", () => {
    const ports = [on("0.0.0.0"), on("fd00::/64", { meshPort: 40_000 })];
    const target = { host: "172.18.255.254", port: 40_000 };
    assert.deepEqual(planServiceRelays(ports, target.host, ["10.0.0.1", "fd00::1", "fd01::1"]), [
      { protocol: "tcp", hostIp: "fd00::1", hostPort: 80, target },
    ]);
  });

  it("give each a mesh port that other ports neither have nor change", () => {
    const [alone = 0] = withMeshPorts([on("127.0.0.1")]).map(meshPortOf);
    const [other, same] = withMeshPorts([on("10.0.0.1"), on("127.0.0.1")]).map(meshPortOf);
    assert.equal(same, alone);
    assert.notEqual(other, alone);
    const [moved, kept] = withMeshPorts([on("127.0.0.1"), { ...open, published: alone }]).map(
      meshPortOf,
    );
    assert.equal(kept, alone);
    assert.notEqual(moved, alone);
  });

  it("use the daemon's default for a port without an address", () => {
    const port = { protocol: "tcp", published: 80, target: 80 } as const;
    const hostPorts = [port, { ...port, published: 81, hostIp: "0.0.0.0" }];
    const sandbox = {
      containerId: "a",
      attachments: [],
      external: true,
      bridgeAddress: "172.18.0.2",
    };
    const ports = planPublishedPorts(emptyNetworkState, [{ ...sandbox, hostPorts }], "127.0.0.1");
    assert.deepEqual(
      ports.map(({ hostIp }) => hostIp),
      ["127.0.0.1", "0.0.0.0"],
    );
  });

  it("yield to programs of the host only where their addresses overlap", () => {
    const listeners = ["127.0.0.1", "10.0.0.1", "0.0.0.0"].map(
      (address) => ({ protocol: "tcp", port: 80, address, uid: 0, program: "" }) as const,
    );
    const before = { published: new Set<string>(), holders: [] };
    const holders = planHolders(listeners, new Set(["10.0.0.0/24:80/tcp"]), before);
    assert.deepEqual(
      holders.map(({ address }) => address),
      ["0.0.0.0", "10.0.0.1"],
    );
  });
});
