import assert from "node:assert/strict";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import type { NodeJson, NodeSpecJson } from "../../../src/api/wire/node.ts";
import type { LossJson } from "../../../src/api/wire/swarm-check.ts";
import { findManagerAmong } from "../../../src/cli/node/choose-swarm.ts";
import { parseHostInfo } from "../../../src/cli/node/host-info.ts";
import { planRebootSteps, quorumProblem } from "../../../src/cli/node/lifecycle/plan-reboot.ts";
import {
  retirementBlockers,
  retirementQuorumProblem,
  volumesOnlyOn,
} from "../../../src/cli/node/lifecycle/plan-retirement.ts";
import {
  managersWarning,
  planManagers,
  targetManagerCount,
} from "../../../src/cli/node/plan-managers.ts";
import { chooseAddress } from "../../../src/cli/node/plan-nodes.ts";
import {
  asReplaced,
  hasJustRebooted,
  originalNodeSpec,
  withRebootMark,
} from "../../../src/cli/node/progress-labels.ts";
import { findPreviousNode } from "../../../src/cli/node/replace-node.ts";

const noLoss: LossJson = { Pauses: [], Unplaced: [], Images: [], Addresses: [], Volumes: [] };

/** M is a manager, x a dead one, w a worker, and d a drained one. */
function node(kind: string, at = 0): NodeJson {
  const isManager = "Mx".includes(kind);
  return {
    ID: `n${at}`,
    Spec: {
      Labels: {},
      Role: isManager ? "manager" : "worker",
      Availability: kind === "d" ? "drain" : "active",
    },
    Description: { Hostname: `n${at}` },
    Status: { State: kind === "x" ? "down" : "ready", Addr: `10.0.0.${at}` },
    ...(isManager && {
      ManagerStatus: { Reachability: kind === "x" ? "unreachable" : "reachable" },
    }),
  } as NodeJson;
}

function host(facts: string) {
  return {
    name: "a",
    sshHost: "a",
    reachedIp: "192.0.2.1",
    daemon: undefined,
    info: parseHostInfo(facts, 0),
  };
}

describe("the managers of a swarm", () => {
  for (const [managers, workers, newHosts, requested, joining, promoted] of [
    [0, 0, 1, undefined, 1, 0],
    [0, 0, 2, undefined, 1, 0],
    [0, 0, 9, undefined, 3, 0],
    [1, 0, 1, undefined, 0, 0],
    [1, 1, 1, undefined, 1, 1],
    [1, 1, 1, 1, 0, 0],
    [1, 2, 1, undefined, 0, 0],
    [1, 2, 0, 3, 0, 2],
    [1, 1, 2, undefined, 2, 0],
    [2, 1, 1, undefined, 1, 0],
    [5, 1, 1, undefined, 0, 0],
    [3, 1, 4, 5, 2, 0],
    [2, 1, 1, 1, 0, 0],
    [0, 0, 2, 5, 2, 0],
  ] as const) {
    it(`grow from ${managers}, with ${workers} workers, ${newHosts} hosts and the choice ${requested}`, () =>
      assert.deepEqual(
        planManagers({ managers, workers, newHosts, requested, unnamed: managers + workers }),
        { joining, promoted },
      ));
  }

  it("get one successor, also if the retirement is run again", () => {
    assert.deepEqual(
      [2, 3, 4, 5].map((left) => targetManagerCount(left, 9, undefined)),
      [3, 3, 5, 5],
    );
  });

  for (const [managers, nodes, chosen, want] of [
    [1, 2, undefined, /^$/],
    [3, 4, 3, /^$/],
    [1, 4, undefined, /1 manager, .*promote/],
    [2, 2, undefined, /either is down.*third host/],
    [2, 3, 1, /2 managers, not 1; run "skep node demote/],
    [2, 3, 3, /2 managers, not 3; run "skep node promote/],
    [4, 4, 5, /4 managers, not 5; add more hosts/],
  ] as const) {
    it(`are warned of as ${want} if they are ${managers} of ${nodes}`, () =>
      assert.match(managersWarning(managers, nodes, chosen) ?? "", want));
  }
});

describe("the first node of a swarm", () => {
  for (const [kinds, mayRetire, steps] of [
    ["M", false, "begun"],
    ["Mw", false, "begun drained"],
    ["MM", true, "begun drained demoted"],
    ["MMM", true, "begun drained"],
    ["MMx", false, undefined],
    ["xMM", true, "begun"],
    ["MMMx", true, undefined],
    ["MMMMx", true, "begun drained"],
    ["MMMxx", false, undefined],
    ["dMMx", true, "begun"],
  ] as const) {
    it(`${kinds} ${mayRetire ? "may" : "may not"} retire, and reboots ${steps ?? "not"}`, () => {
      const [first, nodes] = [node(kinds.charAt(0)), [...kinds].map(node)];
      assert.equal(retirementQuorumProblem(first, nodes.slice(1)) === undefined, mayRetire);
      assert.equal(
        quorumProblem(first, nodes)
          ? undefined
          : planRebootSteps(first, nodes, noLoss, false).join(" "),
        steps,
      );
    });
  }

  it("is spared a second reboot for a day", () => {
    const Spec = withRebootMark(
      { Labels: {} },
      { bootId: "0".repeat(36), steps: [], finishedAtMs: 1e12 },
    );
    const isSpared = (hours: number) =>
      hasJustRebooted({ ...node("w"), Spec }, 1e12 + hours * 3.6e6);
    assert.deepEqual([isSpared(1), isSpared(25)], [true, false]);
  });

  it("keeps its volumes in a reboot, unless they shall move", () => {
    const loss = { ...noLoss, Volumes: [{ Volume: "v", Text: "", Remedy: "" }] };
    const drains = (moves: boolean) =>
      planRebootSteps(node("w"), [..."wM"].map(node), loss, moves).includes("drained");
    assert.deepEqual([drains(false), drains(true)], [false, true]);
  });

  for (const [kind, Policy, State, user, count] of [
    ["w", "follow", "ready", "db", 0],
    ["w", "stay", "ready", "db", 1],
    ["w", "local", "ready", "db", 1],
    ["w", "local", "ready", "agent", 0],
    ["w", "cache", "ready", "db", 0],
    ["x", "follow", "unreachable", "db", 1],
    ["x", "follow", "restoring", "db", 1],
    ["x", "follow", "removing", "db", 0],
  ] as const) {
    it(`has ${count} obstacles with a ${State} ${Policy} volume of ${user}`, () => {
      const volume: ClusterVolumeJson = {
        ID: "v",
        Name: "v",
        Labels: {},
        NodeID: "n0",
        Hostname: "n0",
        Size: 1,
        Policy,
        State,
        Users: [user],
        Note: "",
        StaleCopies: [],
      };
      assert.equal(
        retirementBlockers(node(kind), noLoss, volumesOnlyOn(node(kind), [volume], ["agent"]))
          .length,
        count,
      );
      if (Policy !== "follow" || State !== "ready") return;
      const Volumes = [
        { Volume: volume.ID, Text: "", Remedy: "", Obstacle: "no node can take it" },
      ];
      assert.deepEqual(retirementBlockers(node(kind), { ...noLoss, Volumes }, [volume]), [
        `volume ${volume.ID} must move, but no node can take it`,
      ]);
    });
  }
});

describe("a host that is added later", () => {
  it("takes a node's place by its name alone only on demand", () => {
    const nodes = [node("x", 1)];
    assert.equal(findPreviousNode(host("hostname=n1"), nodes), undefined);
    assert.equal(findPreviousNode(host("hostname=n1"), nodes, true), nodes[0]);
    assert.equal(
      findPreviousNode(host("hostname=n1\naddress=2: eth0 inet 10.0.0.1/24"), nodes),
      nodes[0],
    );
  });

  it("inherits what the user has set, after any number of interrupted commands", () => {
    const spec: NodeSpecJson = { Labels: { a: "b" }, Role: "manager", Availability: "active" };
    const rebooting = withRebootMark(
      { ...spec, Availability: "drain" },
      { bootId: "0".repeat(36), steps: ["begun", "drained"] },
    );
    assert.deepEqual(originalNodeSpec(asReplaced(asReplaced(rebooting))), spec);
  });

  it("founds no swarm under a context whose managers do not answer", () =>
    assert.rejects(
      findManagerAmong([], { unreachable: { host: "ssh://a", context: "shop", why: "" } }),
      /no new one is founded/,
    ));

  it("gets the /32 from which a route leads to the managers", () => {
    const given = host(`address=2: eth0 inet 192.0.2.1/32
address=3: enp7s0 inet 10.0.0.4/32
route=default via 172.31.1.1 dev eth0
route=10.0.0.0/16 via 10.0.0.1 dev enp7s0 proto dhcp
route=10.0.0.1 dev enp7s0 scope link`);
    assert.equal(chooseAddress(given, [given], ["10.0.0.2"], []), "10.0.0.4");
    assert.equal(chooseAddress(given, [given], ["198.51.100.1"], []), "192.0.2.1");
  });
});
