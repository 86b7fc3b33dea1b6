import assert from "node:assert/strict";
import type { Network } from "../../../../src/gen/skep/Network.ts";
import type { ProbeResult } from "../../../../src/gen/skep/ProbeResult.ts";
import type { ProbeCommands } from "../../../../src/manager/dispatcher/probe-commands.ts";
import { checkNetwork } from "../../../../src/manager/network-check/check-network.ts";
import { diagnosePaths } from "../../../../src/manager/network-check/diagnose-paths.ts";
import {
  type Path,
  type ProbeOutcome,
  pathsByNodes,
  summaryOf,
} from "../../../../src/manager/network-check/paths.ts";
import {
  planProbeCommands,
  testNetworkId,
} from "../../../../src/manager/network-check/plan-commands.ts";
import { aNetwork } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { aHost, down, stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { having, type Parts, partOf, table } from "../../../support/tables.ts";

const member = (n: number) => ({ node: aHost(n), name: `host${n}`, address: `10.77.0.${n}` });
const probe = (given: Parts<ProbeOutcome>) =>
  partOf<ProbeOutcome>({
    from: member(1),
    to: member(2),
    sent: 5,
    received: 5,
    wrongRoute: "",
    latencyMs: 1,
    mtu: 1500,
    pathMtu: 0,
    ...given,
  });
const over = (network: Network | undefined, ...probes: Parts<ProbeOutcome>[]): Path => ({
  network,
  nodes: [aHost(1), aHost(2)],
  outcomes: probes.map(probe),
});
const lost = { received: 0 };
const encrypted = aNetwork({ spec: { driver: { options: { encrypted: "" } } } });

table("the diagnosis of two nodes", (paths: Path[]) => diagnosePaths(paths, 4789), {
  "rests on the hosts if they share no network": [
    [over(undefined, lost)],
    having([{ kind: "unreachable" }]),
  ],
  "accepts hosts that answer in one direction": [[over(undefined, lost, {})], []],
  "names a missing route": [
    [over(undefined, { ...lost, wrongRoute: "none" })],
    having([{ kind: "route", problem: /is missing\.$/ }]),
  ],
  "does not blame a route over which other containers answer": [
    [over(undefined, { wrongRoute: "eth1" }), over(aNetwork(), lost, {})],
    having([{ kind: "container", remedy: /--data-path-from/ }]),
  ],
  "names a single silent container": [
    [over(aNetwork(), lost, {})],
    having([{ problem: /from host2 \(10.77.0.2\)\.$/ }]),
  ],
  "counts several": [
    [over(aNetwork(), lost, lost, {})],
    having([{ problem: /2 probes between host1 and host2 failed/ }]),
  ],
  "blames neither NAT nor checksums within a node": [
    [{ ...over(aNetwork(), lost, lost, { tcpFails: true }), nodes: [aHost(1), aHost(1)] }],
    having([{ problem: /within host1/, remedy: /restart them\.$/ }]),
  ],
  "does not blame checksums on a lossy path": [
    [over(aNetwork(), { received: 3, tcpFails: true })],
    having([{ kind: "loss" }]),
  ],
  "explains a silent overlay by the hosts' route": [
    [over(aNetwork(), lost), over(undefined, { wrongRoute: "eth1" })],
    having([{ kind: "route" }]),
  ],
  "finds the hosts' low MTU beside a working overlay": [
    [over(aNetwork(), {}), over(undefined, { pathMtu: 1400 })],
    having([{ kind: "mtu" }]),
  ],
  "does not suspect NAT in the tunnel": [
    [over(encrypted, lost, {})],
    having([{ remedy: /restart them\.$/ }]),
  ],
  "blames the hosts' links for the MTU of the trial network": [
    [over(aNetwork({ id: testNetworkId }), { pathMtu: 1400 })],
    having([{ remedy: /ip link set LINK mtu 1400/ }]),
  ],
});

table(
  "pairs of nodes",
  (peers: number[]) =>
    pathsByNodes(peers.map((n) => probe({ to: member(n) }))).map(([path]) => path?.nodes[1].id),
  {
    "are sorted by hostname": [
      [3, 4, 2],
      ["node2", "node3", "node4"],
    ],
  },
);

describe("a check of the network", () => {
  it("tells nodes that do not report from those that cannot be probed", async () => {
    const node = [1, 2, 3].map((n) =>
      aHost(n, { dataPathAddress: `10.77.0.${n}` }, n === 3 ? down : {}),
    );
    const view = stateWith({ node: [...node, aHost(4)] });
    const { problems } = await checkNetwork(
      { ref: "", ports: [], waitsForRounds: true },
      {
        store: { view: () => view },
        commands: partOf({ prepare: async () => new Set<string>(), run: async () => new Map() }),
        random: seededRandom(1),
        clock: new FakeClock(),
      },
    );
    having([
      /host1 did not report/,
      /host2 did not report/,
      /host3 is down/,
      /host4 .* not probed/,
    ])(() => problems.map(({ problem }) => problem));
  });

  const all = ["node1", "node2"];
  const partly = { received: 2 };
  // `given` is the result of each probe on the test network.
  const cases = [
    { name: "a blocked port", given: lost, prepared: all, want: ["port"] },
    { name: "loss", given: partly, prepared: all, want: ["loss"] },
    { name: "no blocked port if the nodes were late", given: lost, want: ["unchecked"] },
    { name: "no loss if they were late", given: partly, want: ["unchecked"] },
    { name: "no TCP fault if they were late", given: { tcpFails: true }, want: ["unchecked"] },
    { name: "nothing if late nodes have answered", given: {}, want: [] },
    {
      name: "a port that is blocked towards a node that was in time",
      given: lost,
      prepared: ["node1"],
      want: ["unchecked", "port"],
    },
  ];
  for (const { name, given, prepared = [], want } of cases) {
    it(`finds ${name}`, async () => {
      const view = stateWith({
        node: [1, 2].map((n) => aHost(n, { dataPathAddress: `10.77.0.${n}` })),
      });
      const resultOn = (networkId: string): ProbeResult => {
        const { from: _from, to: _to, ...sound } = probe({ pathMtu: 1500 });
        return networkId === testNetworkId ? { ...sound, ...given } : sound;
      };
      const commands = partOf<ProbeCommands>({
        prepare: async () => new Set(prepared),
        run: async (orders: Parameters<ProbeCommands["run"]>[0]) =>
          new Map(
            [...orders].map(([id, { probes }]) => [
              id,
              probes.map(({ networkId }) => resultOn(networkId)),
            ]),
          ),
      });
      const { problems } = await checkNetwork(
        { ref: "", ports: [], waitsForRounds: true },
        { store: { view: () => view }, commands, random: seededRandom(1), clock: new FakeClock() },
      );
      assert.deepEqual(
        problems.map(({ kind }) => kind),
        want,
      );
    });
  }
});

table(
  "the probes of both directions",
  (outcomes: ProbeOutcome[]) => pathsByNodes(outcomes).flat().map(summaryOf),
  {
    "form one path, whose MTU may be unknown": [
      [probe({}), probe({ from: member(2), to: member(1) })],
      having([{ probes: 2, pathMtu: 0 }]),
    ],
  },
);

table(
  "a node sets up the trial network",
  (id: string) =>
    planProbeCommands(
      new Map([["node1", [probe({ from: { ...member(1), network: aNetwork({ id }) } })]]]),
      4789,
      0,
    ).get("node1")?.trial,
  {
    "for probes on it": [testNetworkId, having({ port: 4789 })],
    "for no others": ["network1", null],
  },
);
