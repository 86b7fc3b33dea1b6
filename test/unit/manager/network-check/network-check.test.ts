import assert from "node:assert/strict";
import type { ProbeResult } from "../../../../src/gen/skep/ProbeResult.ts";
import type { ReportProbesRequest } from "../../../../src/gen/skep/ReportProbesRequest.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { NodeRpc } from "../../../../src/manager/dispatcher/node-rpc.ts";
import {
  type ProbeCommand,
  ProbeCommands,
} from "../../../../src/manager/dispatcher/probe-commands.ts";
import { checkNetwork } from "../../../../src/manager/network-check/check-network.ts";
import { diagnosePaths } from "../../../../src/manager/network-check/diagnose-paths.ts";
import { pathsByNodes } from "../../../../src/manager/network-check/paths.ts";
import { type Member, planProbes } from "../../../../src/manager/network-check/plan-probes.ts";
import { aNetwork, aNode, aTask } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf } from "../../../support/tables.ts";

const sound: ProbeResult = {
  sent: 20,
  received: 20,
  latencyMs: 1,
  mtu: 1450,
  pathMtu: 1450,
  wrongRoute: "",
  tcpFails: false,
  error: "",
};
const silent = { received: 0, pathMtu: 0 };

function member(id: string, name = "hosts"): Member {
  const options = name === "secure" ? { encrypted: "" } : {};
  const network = aNetwork({ id: name, spec: { annotations: { name }, driver: { options } } });
  const node = aNode({ id, description: { hostname: id, wireguardPort: 51_820 } });
  return {
    node,
    network: name === "hosts" ? undefined : network,
    taskId: "",
    name: id,
    address: id,
  };
}

describe("a check of the networks", () => {
  const cases: { name: string; given: Record<string, Partial<ProbeResult>>; want: RegExp }[] = [
    { name: "nothing on sound paths", given: { hosts: {}, back: {} }, want: /^$/ },
    {
      name: "nothing when only hosts ignore echoes",
      given: { hosts: silent, back: {} },
      want: /^$/,
    },
    {
      name: "wrong checksums, once",
      given: { hosts: {}, front: { tcpFails: true }, back: { tcpFails: true }, secure: {} },
      want: /^tcp: .*tx-checksum-ip-generic off.*$/,
    },
    {
      name: "nothing when only some containers drop TCP",
      given: { hosts: {}, front: {}, back: { tcpFails: true } },
      want: /^$/,
    },
    {
      name: "VXLAN's port",
      given: { hosts: {}, back: silent },
      want: /^port: The port of overlay .*4789\/udp of a.*$/,
    },
    {
      name: "WireGuard's port",
      given: { back: {}, secure: silent },
      want: /^port: The port of encrypted .*51820\/udp.*$/,
    },
    {
      name: "a silent container",
      given: { front: {}, back: silent },
      want: /^container: On network back.*$/,
    },
    {
      name: "a wrong address",
      given: { hosts: silent, back: silent },
      want: /^unreachable: .*--data-path-addr.$/,
    },
    {
      name: "a host's route",
      given: { hosts: { ...silent, wrongRoute: "tun0" }, back: silent },
      want: /^route: .*link tun0.*$/,
    },
    {
      name: "the hosts' MTU once",
      given: { hosts: { pathMtu: 1400 }, back: { pathMtu: 1350 } },
      want: /^mtu: .*LINK mtu 1400.*$/,
    },
    {
      name: "a network's MTU",
      given: { hosts: silent, back: { pathMtu: 1350 } },
      want: /^mtu: .*driver.mtu=1350.*$/,
    },
    { name: "loss", given: { back: { received: 15, pathMtu: 0 } }, want: /^loss: .* 25 % .*$/ },
    { name: "latency", given: { back: { latencyMs: 300 } }, want: /^latency: .* 300 ms.*$/ },
  ];
  for (const { name, given, want } of cases) {
    it(`finds ${name}`, () => {
      const outcomes = Object.entries(given).map(([network, result]) => ({
        from: member("a", network),
        to: member("b", network),
        ...sound,
        ...result,
      }));
      const problems = pathsByNodes(outcomes).flatMap((paths) => diagnosePaths(paths, 4789));
      assert.match(
        problems.map(({ kind, problem, remedy }) => `${kind}: ${problem} ${remedy}`).join("\n"),
        want,
      );
    });
  }

  it("probes all pairs, or as many as its limits allow", () => {
    const plan = (perNode: number, total: number): string => {
      const { pairs, omitted } = planProbes([["a", "b", "c"].map((id) => member(id))], {
        perNode,
        total,
      });
      return `${pairs.map(({ from, to }) => from.name + to.name)} +${omitted}`;
    };
    assert.equal(plan(9, 9), "ab,bc,ca,ac,ba,cb +0");
    assert.equal(plan(1, 9), "ab,bc,ca +3");
    assert.equal(plan(9, 4), "ab,bc,ca,ac +2");
  });

  it("waits for a survey of ports, which leaves out slow nodes", async () => {
    const clock = new FakeClock();
    const nodes = new NodeRpc(clock, () => {});
    const orders = new ProbeCommands(nodes, seededRandom(1));
    const survey = orders.scanPorts(["a", "slow"], ["22/tcp"]);
    const check = orders.run(new Map());
    const heldPorts = [{ port: "22/tcp", address: "", program: "sshd" }];
    reportProbes(nodes, "a", {
      orderId: nodes.commandsFor("a")[0]?.probes?.id ?? "",
      results: [],
      heldPorts,
    });
    await clock.advance(1_000);
    assert.deepEqual(await Promise.all([survey, check]), [new Map([["a", heldPorts]]), new Map()]);
  });

  it("first has the test network set up, and tells which nodes were in time", async () => {
    const clock = new FakeClock();
    const nodes = new NodeRpc(clock, () => {});
    const command = partOf<ProbeCommand>({ probes: [{ target: "b" }], trial: { vni: 7 } });
    const prepared = new ProbeCommands(nodes, seededRandom(1)).prepare(
      new Map(["a", "slow"].map((id) => [id, command])),
    );
    const order = nodes.commandsFor("a")[0]?.probes;
    assert.deepEqual([order?.probes, order?.trial], [[], command.trial]);
    reportProbes(nodes, "a", { orderId: order?.id ?? "", results: [], heldPorts: [] });
    await clock.advance(5_000);
    assert.deepEqual(await prepared, new Set(["a"]));
  });

  it("runs alone, and ends without the nodes that send no fitting report", async () => {
    const clock = new FakeClock();
    const nodes = new NodeRpc(clock, () => {});
    const orders = new ProbeCommands(nodes, seededRandom(1));
    const probe = { networkId: "", taskId: "", source: "a", target: "b" };
    const probes = new Map(["a", "b"].map((id) => [id, { probes: [probe], trial: null }]));
    const running = orders.run(probes);
    await assert.rejects(orders.run(probes), /another check/);
    const orderId = nodes.commandsFor("a")[0]?.probes?.id ?? "";
    reportProbes(nodes, "a", { orderId, results: [sound], heldPorts: [] });
    reportProbes(nodes, "b", { orderId, results: [], heldPorts: [] });
    reportProbes(nodes, "b", { orderId: "earlier", results: [sound], heldPorts: [] });
    await clock.advance(20_000);
    assert.deepEqual(await running, new Map([["a", [sound]]]));
    assert.deepEqual(nodes.commandsFor("b"), []);
  });
});

function reportProbes(nodes: NodeRpc, nodeId: string, probes: ReportProbesRequest): void {
  nodes.report(nodeId, { orderId: probes.orderId, kind: "probes", isAtWork: false, probes });
}

describe("a silent container in a check of its network", () => {
  const taskAt = (n: number, given: TaskInput = {}) =>
    aTask({
      id: `task${n}`,
      slot: n,
      networks: [{ networkId: "network1", addresses: [`10.0.1.${n}/24`] }],
      ...given,
    });
  const viewWith = (...others: TaskInput[]) =>
    stateWith({ node: [aNode()], network: [aNetwork()], task: [taskAt(2), ...others] });
  for (const [name, after, want] of [
    ["is a problem if it still runs", [taskAt(3)], ["container"]],
    ["is none if it has stopped meanwhile", [taskAt(3, { desiredState: "SHUTDOWN" })], []],
    ["is none if it is gone", [], []],
  ] as const) {
    it(name, async () => {
      let view = viewWith(taskAt(3));
      const run: ProbeCommands["run"] = async (orders) => {
        view = viewWith(...after);
        return new Map(
          [...orders].map(([id, { probes }]) => [id, probes.map(() => ({ ...sound, ...silent }))]),
        );
      };
      const { problems } = await checkNetwork(
        { ref: "backend", ports: [], waitsForRounds: true },
        {
          store: { view: () => view },
          commands: partOf({ prepare: async () => new Set<string>(), run }),
          random: seededRandom(1),
          clock: new FakeClock(),
        },
      );
      assert.deepEqual(
        problems.map(({ kind }) => kind),
        want,
      );
    });
  }
});
