import assert from "node:assert/strict";
import type { NetworkInterfaceInfo } from "node:os";
import { addressProblems } from "../../../src/daemon/cluster/address-problems.ts";
import { movedAddresses } from "../../../src/daemon/cluster/reconnect.ts";
import {
  originsOf,
  redetectAddresses,
  type StoredAddresses,
} from "../../../src/daemon/config/address-origins.ts";
import {
  chooseAddresses,
  type Interfaces,
  type RequestedAddresses,
} from "../../../src/daemon/config/addresses.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import { moveMember } from "../../../src/manager/membership/move-member.ts";

/** "eth0=10.0.0.1 eth1=" has a link without an address. */
function host(text: string) {
  const links = text.split(" ").map((link) => link.split("=") as [string, string]);
  const info = (address: string) =>
    ({
      address,
      internal: false,
      family: address.includes(":") ? "IPv6" : "IPv4",
    }) as NetworkInterfaceInfo;
  const interfaces: Interfaces = Object.fromEntries(
    links.filter(([, ips]) => ips !== "").map(([name, ips]) => [name, ips.split(",").map(info)]),
  );
  return { interfaces, exists: (link: string) => links.some(([name]) => name === link) };
}

function joined(links: string, flags: Partial<RequestedAddresses> = {}): StoredAddresses {
  const wanted = { advertise: "", listen: "", dataPath: "", ...flags };
  const chosen = chooseAddresses(wanted, host(links).interfaces);
  return { ...chosen, origins: originsOf(wanted, chosen, host(links).interfaces) };
}

describe("the addresses of a node whose host has changed", () => {
  const [one, two] = ["eth0=10.0.0.1", "eth0=10.0.0.1 wg0=10.9.0.1"];
  const ofEarlierVersion = (links: string) =>
    redetectAddresses({ ...joined(one), origins: undefined }, host(links));
  const given = (links: string) =>
    redetectAddresses(joined(links, { advertise: "10.0.0.1" }), host(links));
  const [old, moved] = ["10.0.0.1:2377 10.0.0.1", "10.0.0.2:2377 10.0.0.2"];
  const cases: [name: string, node: StoredAddresses, links: string, want: string][] = [
    ["follow if they were detected", joined(one), "eth0=10.0.0.2", moved],
    ["stay while the host has them", joined(one), "eth0=10.0.0.2,10.0.0.1", old],
    ["stay on their interface", joined(one), "wg0=10.9.0.1 eth0=10.0.0.2", moved],
    ["wait for their interface", joined(one), "wg0=10.9.0.1 eth0=", old],
    ["wait for their family", joined(one), "eth0=fd00::1", old],
    ["follow a renamed card", joined(one), "ens3=10.0.0.2", moved],
    ["do not guess among cards", joined(one), "ens3=10.0.0.2 ens4=10.1.0.2", old],
    ["follow IPv6", joined("eth0=fd00::1"), "eth0=fd00::2", "[fd00::2]:2377 fd00::2"],
    [
      "follow a named interface, with its port",
      joined(two, { advertise: "eth0:2378" }),
      "eth0=10.0.0.2",
      "10.0.0.2:2378 10.0.0.2",
    ],
    ["wait for a named VPN", joined(two, { advertise: "wg0" }), one, "10.9.0.1:2377 10.9.0.1"],
    ["follow if a given one was alone on its interface", given(two), "eth0=10.0.0.2", moved],
    ["stay if a given one had company", given("eth0=10.0.0.1,10.0.0.2"), "eth0=10.0.0.2", old],
    ["stay if a given one has two successors", given(one), "eth0=10.0.0.2,10.0.0.3", old],
    ["stay if a given one's interface is gone", given(one), "ens3=10.0.0.2", old],
    [
      "stay if the node listens on one",
      redetectAddresses(joined(one, { listen: "10.0.0.1" }), host(one)),
      "eth0=10.0.0.2",
      old,
    ],
    ["stay behind NAT", joined("eth0=10.5.0.1", { advertise: "10.0.0.1" }), "eth0=10.5.0.2", old],
    [
      "follow one by one",
      joined(two, { advertise: "10.0.0.1", dataPath: "wg0" }),
      "eth0=10.0.0.2 wg0=10.9.0.2",
      "10.0.0.1:2377 10.9.0.2",
    ],
    [
      "follow after an upgrade, if the host had only one",
      ofEarlierVersion(one),
      "eth0=10.0.0.2",
      moved,
    ],
    [
      "stay after an upgrade, if somebody chose",
      ofEarlierVersion("eth0=10.0.0.1,10.0.0.2"),
      "eth0=10.0.0.2",
      old,
    ],
    ["stay after an upgrade behind NAT", ofEarlierVersion("eth0=10.5.0.1"), "eth0=10.0.0.2", old],
  ];
  for (const [name, node, links, want] of cases) {
    it(name, () => {
      const { advertiseAddress, dataPathAddress } = redetectAddresses(node, host(links));
      assert.equal(`${advertiseAddress} ${dataPathAddress}`, want);
    });
  }

  const eth0 = (...numbers: number[]) => `eth0=${numbers.map((n) => `10.0.0.${n}`)}`;
  const many = Array.from({ length: 20 }, (_, at) => eth0(at + 2));
  const histories: [name: string, node: StoredAddresses, steps: string[], want: number][] = [
    ["return to their own", joined(one), [eth0(2), eth0(2, 1)], 1],
    ["return to a given one", given(one), [eth0(2), eth0(2), eth0(2, 1)], 1],
    ["return after a second detour", joined(one), [eth0(2), eth0(3), eth0(3, 2, 1)], 1],
    ["return to a later one", joined(one), [eth0(2), eth0(3), eth0(3, 2)], 2],
    ["return after many changes", joined(one), [...many, eth0(21, 1)], 1],
    ["forget what they borrowed", joined(one), [eth0(2), eth0(1), eth0(3), eth0(3, 2)], 3],
    ["return from a VPN to a late card", joined(one), ["wg0=10.9.0.1", two], 1],
    ["follow that card", joined(one), ["wg0=10.9.0.1", `wg0=10.9.0.1 ${eth0(2)}`], 2],
  ];
  for (const [name, node, steps, want] of histories) {
    it(name, () => {
      const step = (state: StoredAddresses, links: string) => redetectAddresses(state, host(links));
      const last = steps.reduce(step, node);
      assert.equal(last.advertiseAddress, `10.0.0.${want}:2377`);
      assert.equal(last.dataPathAddress, `10.0.0.${want}`);
      assert.equal(step(last, steps.at(-1) ?? "").advertiseAddress, last.advertiseAddress);
      assert.ok((last.origins?.advertise?.former?.length ?? 0) <= 8);
    });
  }

  it("never return to a floating address that they took before they knew it", () => {
    const borrowed = redetectAddresses(joined(one), host(eth0(9)));
    const isFloating = (ip: string) => ip === "10.0.0.9";
    const left = redetectAddresses(borrowed, { ...host(eth0(9, 2)), isFloating });
    assert.equal(redetectAddresses(left, host(eth0(9, 2))).dataPathAddress, "10.0.0.2");
  });
});

describe("addressProblems", () => {
  const given = joined("eth0=10.0.0.1", { advertise: "10.0.0.1" });
  const listening = joined("eth0=10.0.0.1", { listen: "10.0.0.1" });
  const moved = { ...joined("eth0=10.0.0.2"), movedFrom: "10.0.0.1:2377" };
  const cases: [name: string, node: StoredAddresses, managers: number, want: RegExp][] = [
    ["are none behind NAT", joined("eth0=10.0.0.2", { advertise: "10.5.0.1" }), 0, /^$/],
    ["ask for the new address", given, 2, /address again, or run "skep swarm reconnect --adv/],
    [
      "ask for the new data path address",
      joined("eth0=10.0.0.2 eth1=10.1.0.1", { advertise: "eth0", dataPath: "10.1.0.1" }),
      0,
      /reconnect --data-path-addr/,
    ],
    ["tell a worker that listens on one address to join again", listening, 0, /"skep swarm leave/],
    ["tell such a manager to be demoted first", listening, 3, /node demote n0/],
    ["tell the only such manager to force a cluster", listening, 1, /--force-new-cluster/],
    ["ask a node that has moved for the other addresses", moved, 2, /swarm reconnect ADDRESS/],
  ];
  const remediesOf = (node: StoredAddresses, count: number, hasSession: boolean) => {
    const identity = { formatVersion: 1, nodeId: "n0", clusterId: "" } as const;
    const state: MemberState = { ...node, ...identity, raftId: count, managers: [] };
    const managers = Array.from({ length: count }, (_, at) => ({ nodeId: `n${at}`, address: "" }));
    const { interfaces } = host("eth0=10.0.0.2");
    const problems = addressProblems({ state, interfaces, managers, hasSession });
    return problems.map(({ remedy }) => remedy).join();
  };
  for (const [name, node, count, want] of cases)
    it(name, () => assert.match(remediesOf(node, count, false), want));

  it("are none when a node that has moved has a session", () => {
    assert.equal(remediesOf(moved, 3, true), "");
  });
});

describe("moveMember", () => {
  const members = [1, 2].map((raftId) => ({ raftId, nodeId: `n${raftId}`, address: "old" }));
  const status = {
    raftId: 1,
    term: 1,
    isLeader: true,
    leaderId: 1,
    leaderlessMs: 0,
    members,
    learners: [],
  };
  const move = (nodeId: string, isReachable: boolean) =>
    moveMember(
      { nodeId, address: "new" },
      { status: () => status, reachable: () => isReachable, addMember: async () => {} },
    );

  it("keeps the raft id of the leader, and of a member that is away", async () => {
    assert.deepEqual([await move("n1", true), await move("n2", false)], [1, 2]);
  });

  it("refuses the copy of a member, and a node that is none", async () => {
    await assert.rejects(move("n2", true), /still answers at old/);
    await assert.rejects(move("n3", false), /no raft member/);
  });
});

describe("movedAddresses", () => {
  const two = "eth0=10.0.0.1 wg0=10.9.0.1";
  const after = host("eth0=10.0.0.2,10.0.0.3 wg0=10.9.0.1,10.9.0.2").interfaces;
  const move = (node: StoredAddresses, advertiseAddress: string, dataPathAddress = "") => {
    const moved = movedAddresses(node, { advertiseAddress, dataPathAddress }, after);
    return `${moved.advertiseAddress} ${moved.dataPathAddress} ${moved.origins?.dataPath?.named}`;
  };

  it("moves a data path that was the advertised address", () => {
    const node = joined(two, { advertise: "10.0.0.1" });
    assert.equal(move(node, "10.0.0.3"), "10.0.0.3:2377 10.0.0.3 address");
  });

  it("keeps a data path of its own, which still follows its interface", () => {
    const node = joined(two, { advertise: "10.0.0.1", dataPath: "wg0" });
    assert.equal(move(node, "10.0.0.3"), "10.0.0.3:2377 10.9.0.1 link");
  });

  it("moves the data path alone", () => {
    const node = joined(two, { advertise: "10.0.0.1" });
    assert.equal(move(node, "", "10.9.0.2"), "10.0.0.1:2377 10.9.0.2 address");
  });

  it("refuses a bad address, and one on which the node does not listen", () => {
    assert.throws(() => move(joined(two, { advertise: "eth0" }), "eth7"), /"eth7" must be/);
    assert.throws(() => move(joined(two, { advertise: "eth0" }), "127.0.0.1"), /cannot reach/);
    const bound = joined(two, { listen: "10.0.0.1" });
    assert.throws(() => move(bound, "10.0.0.3"), /listens only on 10.0.0.1/);
  });
});
