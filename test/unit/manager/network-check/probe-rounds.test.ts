import assert from "node:assert/strict";
import type { CheckNetworkResponse } from "../../../../src/gen/skep/CheckNetworkResponse.ts";
import type { Probe } from "../../../../src/gen/skep/Probe.ts";
import type { ProbeResult } from "../../../../src/gen/skep/ProbeResult.ts";
import type { ProbeCommands } from "../../../../src/manager/dispatcher/probe-commands.ts";
import { checkNetwork } from "../../../../src/manager/network-check/check-network.ts";
import { probingMaxMs } from "../../../../src/manager/network-check/run-probes.ts";
import { aNetwork, aTask } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { aHost, stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf } from "../../../support/tables.ts";

const nodeCount = 20;
const tasksPerNode = 2;
const pathCount = 3 * 190 + nodeCount; // the hosts, the temporary network, and "backend" also within each node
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
const silence = { received: 0, pathMtu: 0, latencyMs: 0 };
const loss = { received: 15, pathMtu: 0 };
const overloadSymptoms = [{ ...loss, latencyMs: 900 }, { latencyMs: 900 }, loss, silence, {}];

/** A probe, with the numbers of its two nodes. */
type Route = Probe & { readonly nodes: readonly number[]; readonly isOverlay: boolean };

interface Given {
  /** In a round with more probes, most of those on overlay networks fail. With thrice as many, few nodes report. */
  readonly capacity?: number;
  /** How much each probe of a round delays the others. */
  readonly delayMsPerProbe?: number;
  readonly fault?: (route: Route) => Partial<ProbeResult> | false;
  readonly deadNode?: string;
  readonly waitsForRounds?: boolean;
}

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index + 1);
const view = stateWith({
  node: numbers(nodeCount).map((n) => aHost(n, { dataPathAddress: `10.77.0.${n}` })),
  network: [aNetwork()],
  task: numbers(tasksPerNode).flatMap((slot) =>
    numbers(nodeCount).map((n) =>
      aTask({
        id: `task${slot}-${n}`,
        nodeId: `node${n}`,
        networks: [{ networkId: "network1", addresses: [`10.0.${slot}.${n}/16`] }],
      }),
    ),
  ),
});

async function check(given: Given): Promise<CheckNetworkResponse & { sizes: number[] }> {
  const { capacity = Number.POSITIVE_INFINITY, fault, deadNode, waitsForRounds = true } = given;
  const clock = new FakeClock();
  const sizes: number[] = [];
  const prepare: ProbeCommands["prepare"] = async (orders) =>
    new Set([...orders.keys()].filter((id) => id !== deadNode));
  const run: ProbeCommands["run"] = async (orders) => {
    const size = [...orders.values()].flatMap(({ probes }) => probes).length;
    sizes.push(size);
    const resultOf = (probe: Probe, index: number): ProbeResult => {
      const nodes = [probe.source, probe.target].map((ip) => Number(ip.split(".")[3]));
      const isOverlay = probe.networkId !== "" && nodes[0] !== nodes[1];
      const overload = isOverlay && size > capacity && overloadSymptoms[index % 5];
      const latencyMs = 1 + size * (given.delayMsPerProbe ?? 0);
      return { ...sound, latencyMs, ...overload, ...fault?.({ ...probe, nodes, isOverlay }) };
    };
    const reports = [...orders]
      .filter(([id], index) => id !== deadNode && (size <= 3 * capacity || index % 4 === 0))
      .map(([id, { probes }]) => [id, probes.map(resultOf)] as const);
    const waits = reports.flatMap(([, results]) => results).some(({ pathMtu }) => pathMtu < 1450);
    await clock.advance(reports.length < orders.size ? 14_000 : waits ? 7_000 : 1_000);
    return new Map(reports);
  };
  const response = await checkNetwork(
    { ref: "", ports: [], waitsForRounds },
    {
      store: { view: () => view },
      commands: partOf({ prepare, run }),
      clock,
      random: seededRandom(1),
    },
  );
  assert.ok(clock.monotonic() <= probingMaxMs, `the check took ${clock.monotonic()} ms`);
  return { ...response, sizes };
}

const kindsOf = ({ problems }: CheckNetworkResponse) => [...new Set(problems.map((p) => p.kind))];
const onNode7 =
  (symptom: Partial<ProbeResult>) =>
  ({ isOverlay, nodes }: Route) =>
    isOverlay && nodes.includes(7) && symptom;

describe("a check of twenty nodes", () => {
  it("runs all probes once, in growing rounds, if the nodes bear that", async () => {
    const { sizes, problems, omitted } = await check({});
    assert.deepEqual([sizes, problems, omitted], [[32, 128, 512, 512, 512, 512, 112], [], 0]);
  });

  for (const capacity of [32, 150, 200]) {
    it(`finds no problem if more than ${capacity} probes at once overload them`, async () => {
      const { problems, paths } = await check({ capacity });
      assert.deepEqual(problems, []);
      assert.ok(paths.every(({ sent, received }) => sent === received));
      assert.equal(paths.length, pathCount);
    });
  }

  it("lists the hosts' path before the others, although it is probed last", async () => {
    const networks = (await check({})).paths.slice(1, 4).map(({ network }) => network);
    assert.deepEqual(networks, ["", "(vxlan)", "backend"]);
  });

  it("shrinks the rounds once for one overload", async () => {
    const { sizes, omitted } = await check({ capacity: 200 });
    assert.deepEqual([sizes.slice(0, 8), omitted], [[32, 128, 512, 32, 128, 128, 128, 128], 0]);
  });

  it("stops growing when round trips get longer, before anything is lost", async () => {
    const { sizes, omitted } = await check({ capacity: 200, delayMsPerProbe: 0.2 });
    assert.deepEqual([Math.max(...sizes), omitted], [128, 0]);
  });

  it("repeats nothing for hosts that only ignore echo requests", async () => {
    const { problems, sizes } = await check({ fault: (p) => p.networkId === "" && silence });
    assert.deepEqual([problems, sizes.length], [[], 7]);
  });

  const faults: Record<string, [given: Given, kind: string]> = {
    "a blocked port": [{ fault: onNode7(silence) }, "port"],
    "a small MTU": [{ fault: onNode7({ pathMtu: 1300 }) }, "mtu"],
    loss: [{ fault: onNode7(loss) }, "loss"],
    latency: [{ fault: onNode7({ latencyMs: 300 }) }, "latency"],
    "failing TCP": [{ fault: onNode7({ tcpFails: true }) }, "tcp"],
    "a silent container": [{ fault: (p) => p.target === "10.0.1.7" && silence }, "container"],
    "a dead node": [{ deadNode: "node7", fault: (p) => p.nodes.includes(7) && silence }, "node"],
  };
  for (const [name, [given, kind]] of Object.entries(faults)) {
    for (const capacity of [200, Number.POSITIVE_INFINITY]) {
      it(`names ${name} and blames no other node, with a capacity of ${capacity}`, async () => {
        const response = await check({ ...given, capacity });
        assert.ok(kindsOf(response).includes(kind), String(kindsOf(response)));
        const others = response.problems.filter(({ problem }) => !/host7\b/.test(problem));
        assert.deepEqual(others, []);
      });
    }
  }

  for (const capacity of [150, 200]) {
    it(`names the faults of three nodes at once, with a capacity of ${capacity}`, async () => {
      const symptoms = new Map<number, Partial<ProbeResult>>([
        [7, silence],
        [9, { pathMtu: 1300 }],
        [11, loss],
      ]);
      const fault = ({ isOverlay, nodes }: Route) =>
        isOverlay &&
        Object.assign({}, ...nodes.toSorted((a, b) => b - a).map((n) => symptoms.get(n)));
      const { problems } = await check({ capacity, fault });
      const named = problems.filter(({ kind }) => kind !== "unchecked");
      assert.deepEqual(new Set(named.map(({ kind }) => kind)), new Set(["port", "mtu", "loss"]));
      assert.ok(named.every(({ problem }) => /host(7|9|11)\b/.test(problem)));
    });
  }

  it("calls the faults unchecked that it has had no time to confirm", async () => {
    const response = await check({ fault: ({ isOverlay }) => isOverlay && silence });
    assert.deepEqual(kindsOf(response), ["unchecked", "port"]);
  });

  it("runs a single round for a manager of the previous release", async () => {
    assert.deepEqual((await check({ waitsForRounds: false })).sizes, [2320]);
  });
});
