import assert from "node:assert/strict";
import { describeRefusal } from "../../../src/network/firewall/describe-refusal.ts";
import {
  expectedPackets,
  localSubnetOf,
  outgoingLink,
} from "../../../src/network/firewall/expected-packets.ts";
import { readIptables } from "../../../src/network/firewall/iptables-rules.ts";
import type { NftExpression } from "../../../src/network/firewall/nft-listing.ts";
import { readNftRule } from "../../../src/network/firewall/nft-rules.ts";
import type { Refusal } from "../../../src/network/firewall/refusals.ts";
import { alwaysRefuses, type Packet } from "../../../src/network/firewall/verdicts.ts";
import type { AddressedLink } from "../../../src/network/kernel/link-info.ts";

const manager: Packet = { protocol: "tcp", port: 2377, from: "eth0" };
const vxlan: Packet = { protocol: "udp", port: 4789, from: "eth0" };
const leaving: Packet = { protocol: "tcp", port: 443, from: "skabbr", to: "eth0" };

describe("readIptables", () => {
  const ufw = `-P INPUT DROP
-A INPUT -j ufw-before-input
-A INPUT -j ufw-after-logging-input
-A ufw-after-logging-input -m limit --limit 3/min -j LOG --log-prefix "[UFW BLOCK] "
-A ufw-before-input -i lo -j ACCEPT
-A ufw-before-input -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A ufw-before-input -p icmp -m icmp --icmp-type 8 -j ACCEPT
-A ufw-before-input -j ufw-not-local
-A ufw-before-input -j ufw-user-input
-A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN
-A ufw-not-local -j DROP
-A ufw-user-input -p tcp -m tcp --dport 22 -j ACCEPT`;
  const cases: { name: string; rules: string; packet?: Packet; refused: boolean }[] = [
    { name: "a policy that accepts", rules: "-P INPUT ACCEPT", refused: false },
    { name: "a policy that drops", rules: "-P INPUT DROP", refused: true },
    { name: "ufw's defaults", rules: ufw, refused: true },
    {
      name: "ufw after ufw allow 2377/tcp",
      rules: `${ufw}\n-A ufw-user-input -p tcp -m tcp --dport 2377 -j ACCEPT`,
      refused: false,
    },
    {
      name: "a port that is open to some senders",
      rules: "-P INPUT DROP\n-A INPUT -s 10.0.0.0/8 -p tcp -m tcp --dport 2377 -j ACCEPT",
      refused: false,
    },
    {
      name: "a port range of another protocol",
      rules: "-P INPUT DROP\n-A INPUT -p udp -m multiport --dports 53,2000:3000 -j ACCEPT",
      refused: true,
    },
    {
      name: "a port range that includes the port",
      rules: "-P INPUT DROP\n-A INPUT -p tcp -m multiport --dports 53,2000:3000 -j ACCEPT",
      refused: false,
    },
    {
      name: "a last rule that refuses everything",
      rules: '-P INPUT ACCEPT\n-A INPUT -m comment --comment "the -j ACCEPT" -j REJECT',
      refused: true,
    },
    {
      name: "an exception for other links",
      rules: "-P INPUT DROP\n-A INPUT ! -i eth+ -j ACCEPT",
      refused: true,
    },
    {
      name: "a rule that lets containers out",
      rules: "-P FORWARD DROP\n-A FORWARD -i skab+ -j ACCEPT",
      packet: leaving,
      refused: false,
    },
    {
      name: "no rule that lets containers out",
      rules: "-P FORWARD DROP\n-A FORWARD -i skab+ -o docker0 -j ACCEPT",
      packet: leaving,
      refused: true,
    },
  ];
  for (const { name, rules, packet = manager, refused } of cases) {
    it(`evaluates ${name}`, () => {
      const { chains, policies } = readIptables(rules);
      const chain = packet.to === undefined ? "INPUT" : "FORWARD";
      const policy = policies.get(chain) ?? "accept";
      assert.equal(alwaysRefuses(chains, chain, policy, packet), refused);
    });
  }
});

describe("readNftRule", () => {
  const match = (left: object, right: unknown, op = "=="): NftExpression => ({
    match: { op, left, right },
  });
  const port = (protocol: string) => ({ payload: { protocol, field: "dport" } });
  const state = { ct: { key: "state" } };
  const accept: NftExpression = { accept: null };
  const limit: NftExpression = { limit: { rate: 5, per: "second" } };
  const iptablesMatch: NftExpression = { xt: { type: "match", name: "conntrack" } };
  const cases: { name: string; rule: NftExpression[]; packet?: Packet; refused: boolean }[] = [
    { name: "the port", rule: [match(port("tcp"), 2377), accept], refused: false },
    { name: "another port", rule: [match(port("tcp"), 22), accept], refused: true },
    { name: "another protocol", rule: [match(port("udp"), 5, "!="), accept], refused: true },
    {
      name: "a set with a range",
      rule: [match(port("th"), { set: [22, { range: [2000, 3000] }] }), accept],
      refused: false,
    },
    {
      name: "the state of connections",
      rule: [match(state, ["established", "related"], "in"), accept],
      refused: true,
    },
    {
      name: "a map of states",
      rule: [{ vmap: { key: state, data: { set: [["established", accept]] } } }],
      refused: true,
    },
    {
      name: "translated packets",
      rule: [match({ ct: { key: "status" } }, "dnat", "in"), accept],
      refused: true,
    },
    {
      name: "the incoming link",
      rule: [match({ meta: { key: "iifname" } }, "eth*"), accept],
      refused: false,
    },
    { name: "loopback", rule: [match({ meta: { key: "iif" } }, "lo"), accept], refused: true },
    {
      name: "a named set of senders",
      rule: [match({ payload: { protocol: "ip", field: "saddr" } }, "@nodes"), accept],
      refused: false,
    },
    { name: "a limit", rule: [limit, accept], refused: false },
    { name: "a condition of iptables", rule: [iptablesMatch, accept], refused: false },
    { name: "only a counter", rule: [{ counter: {} }], packet: vxlan, refused: true },
  ];
  for (const { name, rule, packet = manager, refused } of cases) {
    it(`evaluates a rule with ${name}`, () => {
      const chains = new Map([["input", [readNftRule(rule)]]]);
      assert.equal(alwaysRefuses(chains, "input", "refuse", packet), refused);
    });
  }
  it("follows jump and goto, as firewalld's zones use them", () => {
    const to = (kind: string, target: string) => readNftRule([{ [kind]: { target } }]);
    const chains = new Map([
      ["input", [to("jump", "zones"), readNftRule([accept])]],
      ["zones", [to("goto", "public")]],
      ["public", [to("jump", "allowed"), readNftRule([{ reject: null }])]],
      ["allowed", [readNftRule([match(port("tcp"), 2377), accept])]],
    ]);
    assert.equal(alwaysRefuses(chains, "input", "accept", manager), false);
    assert.equal(alwaysRefuses(chains, "input", "accept", vxlan), true);
  });
});

describe("expectedPackets", () => {
  const links: AddressedLink[] = [
    { ifname: "eth0", addr_info: [{ local: "192.168.1.2", prefixlen: 24 }] },
    { ifname: "eth1", addr_info: [{ local: "10.0.0.5", prefixlen: 16 }] },
    { ifname: "skabbr" },
  ];
  const expected = (address: string, managerPort = 2377) =>
    expectedPackets({
      ...{ links, outgoing: "eth0", bridge: "skabbr" },
      traffic: { address, managerPort, vxlanPort: 4789 },
    });

  it("includes traffic to a manager on its address's link, and outgoing traffic of containers", () => {
    const from = "eth1";
    assert.deepEqual(expected("10.0.0.5"), [{ ...manager, from }, { ...vxlan, from }, leaving]);
    assert.deepEqual(expected("10.0.0.5", 0), [{ ...vxlan, from }, leaving]);
  });
  it("expects traffic on the default route's link for a node behind NAT", () => {
    assert.deepEqual(expected("192.0.2.1"), [manager, vxlan, leaving]);
  });
  it("expects no traffic from other nodes on a single node", () => {
    assert.deepEqual(expected(""), [leaving]);
    assert.deepEqual(expected("127.0.0.1"), [leaving]);
  });
  it("finds the subnet of the node's address", () => {
    assert.equal(localSubnetOf(links, "10.0.0.5"), "10.0.0.0/16");
    assert.equal(localSubnetOf(links, "192.0.2.1"), "");
  });
});

describe("describeRefusal", () => {
  const remedy = (firewall: Refusal["firewall"], packet: Packet, chain = "inet filter input") =>
    describeRefusal({ firewall, packet, chain }, "10.0.0.0/16").remedy;

  it("opens the manager's port to everyone, but VXLAN, which has no authentication, only to the node's subnet", () => {
    assert.equal(remedy("ufw", manager), "ufw allow 2377/tcp");
    assert.equal(remedy("ufw", vxlan), "ufw allow proto udp from 10.0.0.0/16 to any port 4789");
    assert.equal(
      remedy("iptables", vxlan),
      "iptables -I INPUT -s 10.0.0.0/16 -p udp --dport 4789 -j ACCEPT",
    );
    assert.equal(
      remedy("nftables", vxlan),
      "nft insert rule inet filter input ip saddr 10.0.0.0/16 udp dport 4789 accept",
    );
    assert.equal(
      remedy("firewalld", manager),
      "firewall-cmd --permanent --add-port=2377/tcp && firewall-cmd --reload",
    );
  });
  it("suggests a rule that lets containers out", () => {
    assert.equal(
      remedy("iptables-legacy", leaving),
      "iptables-legacy -I FORWARD -i skabbr -j ACCEPT",
    );
  });
});

describe("outgoingLink", () => {
  const internal = ["skabbr", "docker0"];
  const cases = [
    { name: "the default route", devs: ["eth1", "docker0", "eth0"], want: "eth1" },
    {
      name: "another network without a default route",
      devs: ["skabbr", "docker0", "eth0"],
      want: "eth0",
    },
    { name: "nothing on a host without a network", devs: ["skabbr"], want: "" },
  ];
  for (const { name, devs, want } of cases) {
    it(`is ${name}`, () => {
      assert.equal(
        outgoingLink(
          devs.map((dev) => ({ dev })),
          internal,
        ),
        want,
      );
    });
  }
});
