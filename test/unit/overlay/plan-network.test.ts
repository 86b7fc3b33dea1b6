import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  type DesiredNetwork,
  desiredNetwork,
  emptyObservedNetwork,
  expectedNetwork,
  innerMtu,
  type ObservedNetwork,
  planNetwork,
} from "../../../src/overlay/networks/plan-network.ts";
import { emptyNetworkState, type NetworkState } from "../../../src/overlay/state/network-state.ts";

const path = "/run/skep/netns/net-n1";
const vxlan = { vni: 4097, port: 4789, local: "192.0.2.1", mtu: 1450 };
const wanted: DesiredNetwork = {
  vxlan,
  ports: new Map([["p0a000105", "02:42:0a:00:01:05"]]),
  remotes: new Map([["10.0.1.6", "192.0.2.2"]]),
  unreachable: new Set(),
};
const portThere: ObservedNetwork["ports"] = new Map([["p0a000105", { ready: false }]]);
const settled = expectedNetwork(wanted, { ...emptyObservedNetwork, ports: portThere });
const hostLine =
  "link add vxlan0 netns /run/skep/netns/net-n1 mtu 1450 type vxlan id 4097 dstport 4789 local 192.0.2.1 nolearning proxy";
const linkLines = [
  "link set lo up",
  "link set br0 mtu 1450 up",
  "link set vxlan0 master br0",
  "link set vxlan0 type bridge_slave learning off",
  "link set vxlan0 up",
];
const [link, mac] = ["vxlan0", "02:42:0a:00:01:06"];
const remoteEntries = [
  { action: "set", kind: "neighbour", link, ip: "10.0.1.6", mac },
  { action: "set", kind: "remote", link, mac, ip: "192.0.2.2" },
  { action: "set", kind: "port", link, mac },
] as const;
const nothing = { hostIpLines: [], ipLines: [], entries: [], lostPorts: [] };

describe("planNetwork", () => {
  const cases: {
    name: string;
    given: { wanted?: DesiredNetwork; observed: ObservedNetwork };
    want: ReturnType<typeof planNetwork>;
  }[] = [
    {
      name: "creates everything in an empty namespace",
      given: { observed: { ...emptyObservedNetwork, ports: portThere } },
      want: {
        hostIpLines: [hostLine],
        ipLines: [
          "link add br0 type bridge mcast_snooping 0",
          ...linkLines,
          "link set p0a000105 master br0 up",
        ],
        entries: [
          ...remoteEntries,
          { action: "set", kind: "port", link: "p0a000105", mac: "02:42:0a:00:01:05" },
        ],
        lostPorts: [],
      },
    },
    {
      name: "does nothing if the namespace is as wanted",
      given: { observed: settled },
      want: nothing,
    },
    {
      name: "reports a port that no longer exists",
      given: {
        observed: {
          ...settled,
          ports: new Map(),
          bridgeEntries: new Map([["02:42:0a:00:01:06", "vxlan0"]]),
        },
      },
      want: { ...nothing, lostPorts: ["p0a000105"] },
    },
    {
      name: "replaces the VXLAN device when the node's address changes",
      given: { observed: { ...settled, vxlan: { ...vxlan, local: "192.0.2.9" } } },
      want: {
        hostIpLines: [hostLine],
        ipLines: ["link del vxlan0", ...linkLines],
        entries: remoteEntries,
        lostPorts: [],
      },
    },
    {
      name: "removes the entries of a removed remote endpoint",
      given: { wanted: { ...wanted, remotes: new Map() }, observed: settled },
      want: {
        ...nothing,
        entries: [
          { action: "remove", kind: "neighbour", link, ip: "10.0.1.6" },
          { action: "remove", kind: "remote", link, mac },
          { action: "remove", kind: "port", link, mac },
        ],
      },
    },
    {
      name: "updates the entries of an endpoint that moved to another node",
      given: {
        wanted: { ...wanted, remotes: new Map([["10.0.1.6", "192.0.2.3"]]) },
        observed: settled,
      },
      want: {
        ...nothing,
        entries: [{ action: "set", kind: "remote", link, mac, ip: "192.0.2.3" }],
      },
    },
    {
      name: "connects a port to the bridge again",
      given: { observed: { ...settled, ports: portThere } },
      want: { ...nothing, ipLines: ["link set p0a000105 master br0 up"] },
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      assert.deepEqual(planNetwork(path, given.wanted ?? wanted, given.observed), want);
    });
  }

  it("has no further commands after a plan was applied", async () => {
    const addresses = fc.uniqueArray(fc.integer({ min: 1, max: 254 }), { maxLength: 8 });
    const anyWanted = fc.tuple(addresses, fc.integer({ min: 1, max: 3 })).map(
      ([bytes, node]): DesiredNetwork => ({
        vxlan,
        ports: new Map(),
        remotes: new Map(bytes.map((byte) => [`10.0.1.${byte}`, `192.0.2.${node + 1}`])),
        unreachable: new Set(),
      }),
    );
    await fc.assert(
      fc.property(anyWanted, anyWanted, (before, after) => {
        const observed = expectedNetwork(before, emptyObservedNetwork);
        const done = expectedNetwork(after, observed);
        assert.deepEqual(planNetwork(path, after, done), nothing);
      }),
    );
  });
});

describe("desiredNetwork", () => {
  const network = {
    id: "n1",
    name: "web",
    vni: 4097,
    subnet: "10.0.1.0/24",
    gateway: "10.0.1.1",
    internal: false,
    ingress: false,
    vxlanPort: 4789,
    nodeAddress: "",
  };
  const endpoint = {
    id: "e",
    networkId: "n1",
    taskId: "t",
    serviceId: "s",
    address: "10.0.1.6/24",
    dataPathAddress: "192.0.2.2",
    serving: false,
    local: false,
  };
  const underlay = { local: "192.0.2.1", source: "192.0.2.1", mtu: 1500 };
  const state = (...endpoints: NetworkState["endpoints"]): NetworkState => ({
    ...emptyNetworkState,
    networks: [network],
    endpoints,
  });
  const sandbox = {
    containerId: "c",
    attachments: [{ networkId: "n1", address: "10.0.1.6/24" }],
    hostPorts: [],
    external: true,
    bridgeAddress: "",
  };

  it("includes remote endpoints that are not serving yet", () => {
    const { remotes } = desiredNetwork(network, state(endpoint), [], underlay);
    assert.deepEqual([...remotes], [["10.0.1.6", "192.0.2.2"]]);
  });
  it("leaves out local endpoints, those of other networks and those on unknown nodes", () => {
    const given = state(
      { ...endpoint, local: true },
      { ...endpoint, networkId: "n2" },
      { ...endpoint, dataPathAddress: "" },
    );
    assert.equal(desiredNetwork(network, given, [], underlay).remotes.size, 0);
  });
  it("prefers a sandbox on this node to a remote endpoint with the same address", () => {
    const { ports, remotes } = desiredNetwork(network, state(endpoint), [sandbox], underlay);
    assert.deepEqual([...ports], [["p0a000106", "02:42:0a:00:01:06"]]);
    assert.equal(remotes.size, 0);
  });
  it("prefers the node's own ingress address to a remote endpoint with the same address", () => {
    const ingress = { ...network, ingress: true, nodeAddress: endpoint.address };
    const { ports, remotes } = desiredNetwork(ingress, state(endpoint), [], underlay);
    assert.deepEqual([ports.size, remotes.size], [0, 0]);
  });
  it("leaves out only endpoints on unreachable nodes", () => {
    const bad = [
      "[fd00::5]",
      "fd00::5",
      "0.0.0.0",
      "224.0.0.1",
      "192.0.2.3 dev eth0",
      "192.0.2.3\nfdb flush dev vxlan0",
      "::1%\nfdb flush dev vxlan0",
      "eth0",
    ];
    const given = state(
      ...bad.map((dataPathAddress, index) => ({
        ...endpoint,
        address: `10.0.1.${100 + index}/24`,
        dataPathAddress,
      })),
      endpoint,
    );
    const { remotes, unreachable } = desiredNetwork(network, given, [], underlay);
    assert.deepEqual([...remotes], [["10.0.1.6", "192.0.2.2"]]);
    assert.deepEqual([...unreachable], bad);
  });
  it("connects nodes with IPv6 addresses in any notation", () => {
    const from = { local: "fd00::1", source: "fd00::1", mtu: 1500 };
    const given = state(
      { ...endpoint, dataPathAddress: "fd00:0::0002" },
      { ...endpoint, address: "10.0.1.7/24" },
    );
    const { vxlan, remotes, unreachable } = desiredNetwork(network, given, [], from);
    assert.deepEqual([vxlan.local, vxlan.mtu], ["fd00::1", 1430]);
    assert.deepEqual([...remotes], [["10.0.1.6", "fd00::2"]]);
    assert.deepEqual([...unreachable], ["192.0.2.2"]);
  });
  it("lets the kernel choose the source address behind NAT", () => {
    const behindNat = { ...underlay, source: "" };
    const given = desiredNetwork(network, state(endpoint), [], behindNat);
    const { hostIpLines } = planNetwork(path, given, emptyObservedNetwork);
    assert.match(hostIpLines.join(), /dstport 4789 nolearning proxy$/);
  });
  it("subtracts 50 bytes for VXLAN over IPv4 and 70 over IPv6, and respects a smaller configured MTU", () => {
    assert.equal(innerMtu(network, underlay), 1450);
    assert.equal(innerMtu(network, { ...underlay, local: "fd00::1" }), 1430);
    assert.equal(innerMtu({ ...network, mtu: 1400 }, underlay), 1400);
    assert.equal(innerMtu({ ...network, mtu: 9000 }, underlay), 1450);
  });
});
