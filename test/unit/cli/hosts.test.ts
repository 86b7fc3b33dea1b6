import assert from "node:assert/strict";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { withSwarmContext } from "../../../src/cli/node/choose-swarm.ts";
import { portProblem } from "../../../src/cli/node/closed-ports.ts";
import type { DaemonState, ObservedHost } from "../../../src/cli/node/examine-hosts.ts";
import { aptLockHolder, sshFailure, sudoFailure } from "../../../src/cli/node/failures.ts";
import { hostText, parseAddressChoice, parseHosts } from "../../../src/cli/node/host-flags.ts";
import { parseHostInfo, type RemoteHostInfo } from "../../../src/cli/node/host-info.ts";
import { newHostProblem } from "../../../src/cli/node/host-problems.ts";
import { addressWarning, chooseAddress, choosePort } from "../../../src/cli/node/plan-nodes.ts";
import { planSocketGroup } from "../../../src/cli/node/socket-group.ts";
import { upgradeBackupFiles } from "../../../src/cli/node/upgrade-backups.ts";
import { nextNode, orderProblem, sshAddressOf } from "../../../src/cli/node/upgrade-order.ts";

const offer = { version: "0.4.0", architectures: ["amd64", "arm64"] };
const debian = parseHostInfo("id=debian\nversion=12\narchitecture=amd64\napt=yes\ntime=0", 0);
const idle: DaemonState = { version: "0.4.0", state: "inactive", nodeId: "", isManager: false };

function host(
  name: string,
  facts: Partial<RemoteHostInfo> = {},
  more: Partial<ObservedHost> = {},
): ObservedHost {
  return {
    name,
    sshHost: name,
    reachedIp: "",
    daemon: undefined,
    info: { ...debian, hostname: name, ...facts },
    ...more,
  };
}

/** `role` is worker, manager, leader or unreachable. */
function node(ID: string, role: string, version = "0.3.0", Labels = {}): NodeJson {
  const ManagerStatus = {
    Leader: role === "leader",
    Reachability: role === "unreachable" ? role : "reachable",
  };
  return {
    ID,
    Spec: { Labels, Role: role === "worker" ? role : "manager" },
    Description: { Hostname: ID, Engine: { EngineVersion: `28.2.2+skep.${version}` } },
    Status: { State: "ready", Addr: "fd00::1" },
    ...(role === "worker" ? {} : { ManagerStatus }),
  } as NodeJson;
}

describe("the hosts of node add", () => {
  it("are written as they were read", () => {
    const texts = ["ssh://a", "ssh://me@[fd00::1]:2222", "ssh://me@b/run/other.sock"];
    assert.deepEqual(parseHosts(texts).map(hostText), texts);
  });

  for (const texts of [
    ["a"],
    ["tcp://a:1"],
    ["ssh://-oX=y"],
    ["ssh://a;b"],
    ["ssh://a", "ssh://a"],
  ]) {
    it(`may not be ${texts}`, () => assert.throws(() => parseHosts(texts), /<host>/));
  }

  it("are described by their facts, also after a greeting", () => {
    const facts = parseHostInfo(
      `Welcome\nhostname=a\ntime=12\nconfig=e30=
address=2: eth0    inet 192.0.2.1/24 brd 192.0.2.255 scope global eth0
address=2: eth0    inet6 2001:db8::7/64 scope global temporary dynamic
address=3: docker0    inet 172.17.0.1/16 scope global docker0
address=4: tun0    inet 10.8.0.6 peer 10.8.0.5/32 scope global tun0
listener=LISTEN 0 4096 *:2377 *:*
listener=LISTEN 0 128 [::1]:2378 [::]:*`,
      10_000,
    );
    assert.deepEqual(
      facts.addresses.map(({ cidr }) => cidr),
      ["192.0.2.1/24", "10.8.0.6/32"],
    );
    assert.deepEqual([facts.hostname, facts.clockAheadMs, facts.daemonConfig], ["a", 2000, "{}"]);
    assert.equal(choosePort(host("a", facts)), 2379);
  });

  const system = (id: string, version: string) => ({
    system: { id, version, name: `${id} ${version}` },
  });
  const rows: readonly (readonly [string, ObservedHost, RegExp?])[] = [
    ["Debian 12", host("b")],
    ["Debian's testing", host("b", system("debian", ""))],
    ["Ubuntu 24.04", host("b", system("ubuntu", "24.04"))],
    ["Ubuntu 22.04", host("b", system("ubuntu", "22.04")), /has ubuntu 22.04/],
    ["Debian 9", host("b", system("debian", "9")), /has debian 9/],
    [
      "Alpine",
      host("b", { ...system("alpine", "3"), hasAptAndSystemd: false }),
      /has alpine 3.*\n.*by npm/,
    ],
    [
      "another system that runs this version",
      host("b", { hasAptAndSystemd: false }, { daemon: idle }),
    ],
    ["32 bits", host("b", { architecture: "armhf" }), /armhf, only for amd64 and arm64/],
    ["a newer Skep", host("b", {}, { daemon: { ...idle, version: "0.10.0" } }), /newer/],
    ["a locked manager", host("b", {}, { daemon: { ...idle, state: "locked" } }), /swarm unlock/],
    [
      "a living swarm",
      host("b", {}, { daemon: { ...idle, state: "active" } }),
      /another swarm\.\n(?!.*leave).*node retire/,
    ],
    ["a pending join", host("b", {}, { daemon: { ...idle, state: "pending" } }), /still trying/],
    ["a stopped node", host("b", { hasSwarmFiles: true }), /systemctl start skepd/],
    ["the name of a host", host("b", { hostname: "a" }), /like a/],
    ["the name of a node", host("n"), /skep node retire n/],
    ["a wrong clock", host("b", { clockAheadMs: -200_000 }), /by 200 s/],
  ];
  for (const [name, given, want] of rows) {
    it(`${want ? "may not" : "may"} have ${name}`, () => {
      const problem = newHostProblem(given, [host("a"), given], [node("n", "leader")], offer);
      assert.match(problem ?? "", want ?? /^$/);
    });
  }
});

describe("the warnings of node add", () => {
  const addresses = [{ link: "eth0", ip: "10.0.0.1", cidr: "10.0.0.1/24" }];
  const member = host("a", { addresses }, { daemon: { ...idle, nodeIp: "10.0.0.1" } });
  for (const [same, other] of [
    ["eth0", "eth1"],
    ["10.0.0.0/8", "fd00::/8"],
    ["a=10.0.0.1", "a=10.0.0.2"],
  ] as const) {
    it(`say that a node at ${same} does not move to ${other}`, () => {
      const warning = (of: ObservedHost, text: string) =>
        addressWarning(of, [parseAddressChoice(text, parseHosts(["ssh://a"]))]);
      assert.match(warning(member, other) ?? "", /keeps its address 10\.0\.0\.1/);
      assert.deepEqual([warning(member, same), warning(host("a"), other)], [undefined, undefined]);
    });
  }
});

describe("the plan of node add", () => {
  const withAddresses = (name: string, reachedIp: string, ...cidrs: string[]) => {
    const addresses = cidrs.map((cidr, at) => ({
      link: `eth${at}`,
      cidr,
      ip: cidr.replace(/\/.*/, ""),
    }));
    return host(name, { addresses }, { reachedIp });
  };
  const other = withAddresses("b", "", "10.0.2.15/24", "192.0.2.2/24");
  for (const { name, reached = "192.0.2.1", managers = [], flags = [], want } of [
    { name: "the one that ssh has reached", want: "192.0.2.1" },
    { name: "none that another host has", reached: "10.0.2.15", want: "10.1.0.1" },
    { name: "one of IPv4", reached: "2001:db8::1", want: "10.1.0.1" },
    { name: "one beside a manager", managers: ["10.1.0.9"], want: "10.1.0.1" },
    { name: "one of the managers' family", managers: ["fd00::9"], want: "2001:db8::1" },
    { name: "that of an interface", flags: ["eth1"], want: "10.1.0.1" },
    { name: "that in a subnet", flags: ["10.1.0.0/16"], want: "10.1.0.1" },
    { name: "the host's own flag", flags: ["a=203.0.113.1", "eth1"], want: "203.0.113.1" },
    {
      name: "none for an unknown interface",
      flags: ["eth7"],
      want: /no address for eth7.*\n.*eth1/,
    },
    { name: "not one for all hosts", flags: ["192.0.2.1"], want: /HOST=IP/ },
  ]) {
    it(`takes as the address ${name}`, () => {
      const given = withAddresses(
        "a",
        reached,
        "10.0.2.15/24",
        "10.1.0.1/16",
        "192.0.2.1/24",
        "2001:db8::1/64",
      );
      const choices = flags.map((text) => parseAddressChoice(text, parseHosts(["ssh://a"])));
      const choose = () => chooseAddress(given, [given, other], managers, choices);
      if (typeof want === "string") assert.equal(choose(), want);
      else assert.throws(choose, want);
    });
  }

  it("keeps the daemon's settings and its group", () => {
    assert.deepEqual(planSocketGroup('\ufeff{"group": "ops"}\r\n'), {
      group: "ops",
      config: undefined,
    });
    assert.deepEqual(JSON.parse(planSocketGroup('{"mtu": 1400}').config ?? ""), {
      mtu: 1400,
      group: "skep",
    });
    for (const text of ["[]", "{", "null"])
      assert.throws(() => planSocketGroup(text), /no JSON object/);
  });

  it("names a context after the manager, and replaces none of another host", () => {
    const contexts = { current: "default", known: { a: { host: "ssh://old", description: "" } } };
    const nameOf = (
      address: string,
      wanted: string | undefined,
      hostname: string,
      isNewSwarm = false,
    ) => withSwarmContext(contexts, address, wanted, hostname, { id: "c", isNewSwarm }).current;
    assert.equal(nameOf("ssh://old", undefined, "a", true), "a-2");
    assert.equal(nameOf("ssh://new", undefined, "a"), "a-2");
    assert.equal(nameOf("ssh://old", undefined, "b"), "a");
    assert.equal(nameOf("ssh://new", "shop", "a"), "shop");
    assert.equal(nameOf("ssh://new", undefined, "default"), "swarm");
  });
});

describe("failures on hosts", () => {
  const address = { kind: "ssh", host: "a", user: "me", port: "2222", path: undefined } as const;
  for (const [stderr, want] of [
    ["Host key verification failed.", /not known.*\n.*"ssh -p 2222 me@a"/],
    [
      "IDENTIFICATION HAS CHANGED\nHost key for [a]:2222 has changed and",
      /ssh-keygen -R '\[a\]:2222'/,
    ],
    ["me@a: Permission denied (publickey).", /ssh-copy-id/],
    ["ssh: connect to host a port 2222: Connection timed out", /timed out\n.*2222\/tcp/],
  ] as const) {
    it(`have a remedy for ${stderr}`, () => assert.match(sshFailure(address, stderr, false), want));
  }

  it("tell a missing sudo and a locked apt from other errors", () => {
    assert.match(sudoFailure("me", "sh: 4: sudo: not found"), /not found\n.*install sudo/);
    assert.equal(aptLockHolder("E: Could not get lock /x. It is held by process 7"), "process 7");
    assert.equal(aptLockHolder("E: Unable to locate package runc"), undefined);
  });

  it("count a refused connection as closed only where a manager listens", () => {
    const closes = (isListening: boolean, result: string) =>
      portProblem([{ name: "a", ip: "::1", port: 2377, isListening }], `port 0 ${result}\n`) !==
      undefined;
    const results = ["open", "bash: connect: Connection refused", ""];
    assert.deepEqual(
      results.map((result) => closes(false, result)),
      [false, false, true],
    );
    assert.deepEqual(
      results.map((result) => closes(true, result)),
      [false, true, true],
    );
  });
});

describe("the order of node upgrade", () => {
  const nodes = [
    node("w10", "worker"),
    node("a", "leader"),
    node("w9", "worker"),
    node("b", "manager"),
  ];

  it("has the leader after the other managers, and the workers last", () => {
    const waiting = [["w10", "w9", "a", "b"], ["w10", "w9", "a"], ["w10", "w9"], []];
    assert.deepEqual(
      waiting.map((ids) => nextNode(nodes, ids)?.ID),
      ["b", "a", "w9", undefined],
    );
  });

  it("has no worker before an old manager, and no manager beside one that is missing", () => {
    const worker = node("w9", "worker");
    assert.match(orderProblem(worker, nodes, ["w9", "a"], "0.4.0") ?? "", /b has 0\.3\.0/);
    assert.equal(orderProblem(worker, nodes, ["w9", "a", "b"], "0.4.0"), undefined);
    const weak = [...nodes, node("c", "unreachable")];
    assert.match(
      orderProblem(node("b", "manager"), weak, ["b"], "0.4.0") ?? "",
      /manager c does not work/,
    );
  });

  it("reaches a node by its label, or with the login of the context", () => {
    assert.equal(
      sshAddressOf(node("a", "worker", "0.3.0", { "skep.ssh": "ssh://x" }), {}),
      "ssh://x",
    );
    assert.equal(sshAddressOf(node("a", "worker"), { user: "me" }), "ssh://me@[fd00::1]");
  });
});

describe("a complete upgrade", () => {
  for (const [name, isDeleted] of [
    ["upgrade-abcdefghijkl-20260301T143000Z.backup", true],
    ["upgrade-abcdefghijkl-20260301T143000Z.key", true],
    ["upgrade-anotherswarm-20260301T143000Z.key", false],
    ["abcdefghijkl-20260301T143000Z.key", false],
    ["upgrade-abcdefghijkl-20260301T143000Z.key.kept", false],
  ] as const) {
    it(`${isDeleted ? "deletes" : "keeps"} ${name}`, () => {
      assert.deepEqual(upgradeBackupFiles([name], "abcdefghijklmnop"), isDeleted ? [name] : []);
    });
  }
});
