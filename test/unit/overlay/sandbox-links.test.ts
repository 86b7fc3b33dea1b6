import assert from "node:assert/strict";
import { CoalescedRun } from "../../../src/base/async/coalesced-run.ts";
import { hostNames } from "../../../src/network/names.ts";
import { planIngressLink } from "../../../src/overlay/host/plan-ingress-link.ts";
import { observedNetwork } from "../../../src/overlay/networks/observed-network.ts";
import { planSandboxLinks } from "../../../src/overlay/sandboxes/sandbox-links.ts";
import {
  lastBridgeAddress,
  nextBridgeAddress,
} from "../../../src/overlay/state/bridge-addresses.ts";

const names = hostNames("a1b2c3d4");

describe("planSandboxLinks", () => {
  const record = {
    containerId: "c",
    attachments: [{ networkId: "n1", address: "10.0.1.5" }],
    hostPorts: [],
    external: true,
    bridgeAddress: "172.18.0.2",
  };
  const networks = new Map([
    ["n1", { namespacePath: "/x/net-n1", subnet: "10.0.1.0/24", mtu: 1450 }],
  ]);
  const egress = { names, subnet: "172.18.0.0/16", mtu: 1500 };

  it("creates a link for each network, then the egress link with the default route", () => {
    assert.deepEqual(planSandboxLinks(record, "/x/c", networks, egress), {
      hostLines: [
        "link add ska1b2c3e2t4y mtu 1500 type veth peer name eth1 mtu 1500 address 02:42:ac:12:00:02 netns /x/c",
        "link set ska1b2c3e2t4y master ska1b2c3br up",
        "link set ska1b2c3e2t4y type bridge_slave isolated on",
      ],
      lines: [
        "link set lo up",
        "link add eth0 mtu 1450 address 02:42:0a:00:01:05 type veth peer name p0a000105 mtu 1450 netns /x/net-n1",
        "addr add 10.0.1.5/24 dev eth0",
        "link set eth0 up",
        "addr add 172.18.0.2/16 dev eth1",
        "link set eth1 up",
        "route add default via 172.18.0.1 dev eth1",
      ],
    });
  });
  it("creates no egress link for a sandbox on internal networks", () => {
    const plan = planSandboxLinks({ ...record, bridgeAddress: "" }, "/x/c", networks, egress);
    assert.deepEqual(plan.hostLines, []);
    assert.equal(
      plan.lines.some((line) => line.includes("route")),
      false,
    );
  });
  it("keeps link names within 15 bytes", () => {
    const last = { ...record, bridgeAddress: "172.31.255.254" };
    const { hostLines } = planSandboxLinks(last, "/x/c", networks, egress);
    assert.ok((hostLines[0]?.split(" ")[2] ?? "").length <= 15);
  });
});

describe("nextBridgeAddress", () => {
  it("returns the lowest free address after the bridge's own", () => {
    assert.equal(nextBridgeAddress("172.18.0.0/16", []), "172.18.0.2");
    assert.equal(
      nextBridgeAddress("172.18.0.0/16", ["172.18.0.2", "", "172.18.0.4"]),
      "172.18.0.3",
    );
  });
  it("throws if there is none", () => {
    assert.throws(() => nextBridgeAddress("172.18.0.0/30", ["172.18.0.2"]), {
      code: "RESOURCE_EXHAUSTED",
    });
  });
});

describe("lastBridgeAddress", () => {
  it("returns the highest free address", () => {
    assert.equal(lastBridgeAddress("172.18.0.0/16", ["172.18.0.2", ""]), "172.18.255.254");
    assert.equal(lastBridgeAddress("172.18.0.0/29", ["172.18.0.6"]), "172.18.0.5");
  });
  it("throws if there is none", () => {
    assert.throws(() => lastBridgeAddress("172.18.0.0/30", ["172.18.0.2"]), {
      code: "RESOURCE_EXHAUSTED",
    });
  });
});

describe("planIngressLink", () => {
  const link = {
    namespacePath: "/x/net-i",
    nodeAddress: "10.0.0.2/24",
    entry: "172.18.255.254",
    gateway: "172.18.0.1",
    mtu: 1500,
  };
  const made =
    "link add ska1b2c3up mtu 1500 address 02:42:ac:12:00:01 type veth peer name uplink0 mtu 1500 address 02:42:ac:12:ff:fe netns /x/net-i";
  const hostLines = [
    "link set ska1b2c3up mtu 1500 up",
    "route replace 172.18.255.254/32 dev ska1b2c3up src 172.18.0.1",
    "neigh replace 172.18.255.254 lladdr 02:42:ac:12:ff:fe dev ska1b2c3up nud permanent",
  ];
  const routed = [
    "addr replace 172.18.255.254/32 dev uplink0",
    "link set uplink0 mtu 1500 up",
    "neigh replace 172.18.0.1 lladdr 02:42:ac:12:00:01 dev uplink0 nud permanent",
    "route replace default via 172.18.0.1 dev uplink0 onlink",
  ];
  const address = "addr replace 10.0.0.2/24 dev br0";
  const mac = "link set br0 address 02:42:0a:00:00:02";
  const bridgeLines = ["fdb replace 02:42:0a:00:00:02 dev br0 self permanent"];
  const inet = (cidr: string) => {
    const [local = "", prefix] = cidr.split("/");
    return [{ family: "inet", local, prefixlen: Number(prefix) }];
  };
  const br0 = { ifname: "br0", address: "5e:00:00:00:00:01" };
  const known = { ...br0, address: "02:42:0a:00:00:02", addr_info: inet("10.0.0.2/24") };
  const cases = [
    {
      name: "creates the link",
      links: [br0],
      want: {
        hostLines: [made, ...hostLines],
        lines: [address, mac, ...routed],
        isNew: true,
      },
    },
    {
      name: "keeps an existing link",
      links: [known, { ifname: "uplink0", addr_info: inet("172.18.255.254/32") }],
      want: { hostLines, lines: [address, ...routed], isNew: false },
    },
    {
      name: "changes the node's address",
      links: [
        { ...br0, addr_info: inet("10.0.0.9/24") },
        { ifname: "uplink0", addr_info: inet("172.18.255.254/32") },
      ],
      want: {
        hostLines,
        lines: ["addr del 10.0.0.9/24 dev br0", address, mac, ...routed],
        isNew: false,
      },
    },
    {
      name: "replaces a link with another address",
      links: [known, { ifname: "uplink0", addr_info: inet("172.19.255.254/32") }],
      want: { hostLines: [made, ...hostLines], lines: [address, ...routed], isNew: true },
    },
  ];
  for (const { name, links, want } of cases) {
    it(name, () => assert.deepEqual(planIngressLink(names, link, links), { ...want, bridgeLines }));
  }
});

describe("observedNetwork", () => {
  it("reads the links and their entries", () => {
    const seen = observedNetwork(
      [
        { ifname: "br0", flags: ["UP"] },
        {
          ifname: "vxlan0",
          flags: ["UP"],
          mtu: 1450,
          master: "br0",
          linkinfo: { info_kind: "vxlan", info_data: { id: 7, local: "192.0.2.1", port: 4789 } },
        },
        { ifname: "p1", flags: ["UP"], master: "br0", linkinfo: { info_kind: "veth" } },
        { ifname: "p2", flags: ["UP"], linkinfo: { info_kind: "veth" } },
      ],
      [
        { kind: "remote", link: "vxlan0", mac: "m1", ip: "192.0.2.2" },
        { kind: "port", link: "vxlan0", mac: "m1" },
        { kind: "neighbour", link: "vxlan0", mac: "m1", ip: "10.0.0.6" },
        { kind: "neighbour", link: "p2", mac: "m2", ip: "10.0.0.7" },
      ],
    );
    assert.deepEqual(seen, {
      bridge: true,
      vxlan: { vni: 7, port: 4789, local: "192.0.2.1", mtu: 1450 },
      linked: true,
      ports: new Map([
        ["p1", { ready: true }],
        ["p2", { ready: false }],
      ]),
      forwarding: new Map([["m1", "192.0.2.2"]]),
      bridgeEntries: new Map([["m1", "vxlan0"]]),
      neighbours: new Map([["10.0.0.6", "m1"]]),
    });
  });
});

describe("CoalescedRun", () => {
  it("serves all requests made during a run by one further run", async () => {
    let runs = 0;
    const releases: (() => void)[] = [];
    const run = new CoalescedRun(async () => {
      runs += 1;
      await new Promise<void>((resolve) => releases.push(resolve));
    });
    const first = run.request();
    await Promise.resolve();
    const others = [run.request(), run.request(), run.request()];
    assert.equal(runs, 1);
    releases[0]?.();
    await first;
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(runs, 2);
    releases[1]?.();
    await Promise.all(others);
    assert.equal(runs, 2);
  });
  it("continues after a failed run", async () => {
    let fail = true;
    const run = new CoalescedRun(async () => {
      if (fail) throw new Error("no");
    });
    await assert.rejects(run.request(), /no/);
    fail = false;
    await run.request();
  });
});
