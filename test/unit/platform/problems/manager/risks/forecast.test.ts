import assert from "node:assert/strict";
import { proxyLabels } from "../../../../../../src/api/syntax/routes/proxy-settings.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { lossLines } from "../../../../../../src/client/text/risk-lines.ts";
import type { ClusterInput } from "../../../../../../src/gen/skep/Cluster.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpecInput } from "../../../../../../src/gen/skep/TaskSpec.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { featureNames } from "../../../../../../src/model/features/features.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import {
  forecast,
  forecastSteps,
} from "../../../../../../src/platform/problems/manager/risks/forecast.ts";
import { swarmCheckJson } from "../../../../../../src/rest/translate/cluster/swarm-check.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { advisedCommands, assertAccepted } from "../../../../../support/manual/advised-commands.ts";

/** The nodes a, b and perhaps c, and the service web, whose tasks run `on` these nodes. */
interface Given {
  readonly a?: NodeInput;
  readonly b?: NodeInput;
  readonly c?: NodeInput;
  readonly on?: string;
  readonly task?: TaskSpecInput;
  readonly mode?: ServiceSpecInput;
  readonly cluster?: ClusterInput;
  readonly volume?: VolumeInput;
  readonly dns?: string[];
}

const nowMs = 1_800_000_000_000;

function storeOf({ a = {}, b = {}, c, on = "ab", task, mode, cluster, volume }: Given) {
  const memory = createMemoryStore(new FakeClock(nowMs));
  memory.seed("cluster", aCluster(cluster));
  for (const [at, [id, node]] of Object.entries({ a, b, ...(c && { c }) }).entries()) {
    const description = {
      ...aNode().description,
      hostname: id,
      features: [...featureNames],
      volumes: {},
      ...node.description,
    };
    memory.seed(
      "node",
      aNode({
        id,
        status: { state: "READY_NODE", addr: `192.0.2.${at + 1}` },
        ...node,
        description,
      }),
    );
  }
  const spec = aTaskSpec(task);
  memory.seed(
    "service",
    aService({
      isReleased: true,
      spec: aServiceSpec({ task: spec, ...(mode ?? { replicated: { replicas: on.length } }) }),
    }),
  );
  const job =
    mode?.replicatedJob && ({ jobIteration: { index: 0 }, desiredState: "COMPLETE" } as const);
  memory.seed(
    "task",
    ...[...on].map((nodeId, at) =>
      aTask({ id: `t${at}`, slot: mode ? 0 : at + 1, nodeId, spec, ...job }),
    ),
  );
  if (volume)
    memory.seed("volume", {
      id: "data",
      name: "data",
      home: { nodeId: "a", copyId: "copy" },
      users: [{ service: "web", slot: 1, isCurrent: true }],
      ...volume,
    });
  return memory;
}

async function linesOf(given: Given): Promise<string[]> {
  const { store, clock } = storeOf(given);
  const sites = new Map(given.dns && [["shop.test", given.dns]]);
  const { Nodes } = swarmCheckJson(await forecast(store.view(), { node: "a", sites }, clock), []);
  const { Loss, Findings } = must(Nodes[0], "node a");
  return [...lossLines(Loss), ...Findings].map(({ Text, Remedy }) => `${Text} -> ${Remedy}`);
}

const manager = { managerStatus: { reachability: "REACHABLE" } } as const;
const down = { status: { state: "DOWN" } } as const;
const drained = { spec: { availability: "DRAIN" } } as const;
const labelled = (disk: string) => ({ spec: { annotations: { labels: { disk } } } });
const ssd = { placement: { constraints: ["node.labels.disk == ssd"] } };
const id = `sha256:${"1".repeat(64)}`;
const built = { container: { image: id } };
const holder: NodeInput = {
  description: {
    images: {
      images: [
        { id, architecture: "amd64", tags: [{ name: "registry.test/web:1", kind: "TAG_PULLED" }] },
      ],
    },
  },
};
const withCopy = (labels = {}): NodeInput => ({
  description: { volumes: { copies: [{ id: "copy", name: "data", labels }] } },
});
const database: Given = {
  on: "a",
  a: withCopy(),
  task: { container: { mounts: [{ type: "VOLUME", source: "data" }] } },
  volume: {},
};
const repository = { id: "r" };
const lastAt = toTimestamp(nowMs - 3 * 3_600_000);
const ip = "192.0.2.100";
const floating = { floating: { addresses: [{ ip, nodeId: "a", isSettled: true }] } };
const standby = (obstacle = "") => ({ description: { floating: { reports: [{ ip, obstacle }] } } });
const hostsFile = { path: "/etc/hosts", kind: "PATH_LOCAL" } as const;
const withPath = (kind: "PATH_LOCAL" | "PATH_MISSING") => ({
  description: { volumes: { hostPaths: { answers: [{ path: "/srv", kind }, hostsFile] } } },
});

const rows: Record<string, [Given, ...RegExp[]]> = {
  "three managers and spread replicas": [{ a: manager, b: manager, c: manager }],
  "one manager": [{ a: manager, c: {} }, /only manager.* -> run "skep node promote b c"$/],
  "two managers": [{ a: manager, b: manager }, /1 of 2 managers left.*"skep node add ssh:..HOST1"/],
  "a manager that is missing already": [
    { a: manager, b: manager, c: { managerStatus: { reachability: "UNREACHABLE" } } },
    /1 of 3 managers left.* -> bring back c, or run "skep node demote c"/,
  ],
  "one replica": [{ on: "a" }, /web pauses.*"skep service scale web=2"/],
  "all replicas on the host": [
    { on: "aa" },
    /pauses.*all its 2 tasks.*"skep service rebalance web"/,
  ],
  "a forgotten drain elsewhere": [
    { on: "a", b: drained },
    /stays down/,
    /lacks 1 task.*--availability active b"/,
  ],
  "its own drain": [{ on: "b", a: drained }, /is drained.*--availability active a"/],
  "a node that is down already": [{ on: "a", a: down }, /it is down.*"skep node retire a"/],
  "a label that only it has": [
    { on: "a", a: labelled("ssd"), task: ssd },
    /stays down/,
    /--label-add disk=ssd b"/,
  ],
  "a label with another value elsewhere": [
    { on: "a", a: labelled("ssd"), b: labelled("hdd"), task: ssd },
    /stays down/,
    /--constraint-rm 'node.labels.disk == ssd' web"/,
  ],
  "room for one of two": [
    { on: "aab", task: { resources: { reservations: { memoryBytes: 3 * 2 ** 30 } } } },
    /lacks 1 task: .*insufficient memory.*node add/,
  ],
  "a limit of replicas": [
    { task: { placement: { maxReplicasPerNode: 1 } } },
    /--replicas-max-per-node 2 web"/,
  ],
  "no restarts": [{ task: { restart: { condition: "RESTART_NONE" } } }, /--restart-condition any/],
  "a global service": [{ mode: { global: {} } }],
  "a global service of one node": [
    { mode: { global: {} }, on: "a", a: labelled("ssd"), task: ssd },
    /stays down.*--label-add/,
  ],
  "a running job": [
    { mode: { replicatedJob: { totalCompletions: 1 } }, on: "a", b: drained },
    /lacks 1 task: no suitable node/,
  ],
  "a path that only it has": [
    {
      on: "a",
      a: withPath("PATH_LOCAL"),
      b: withPath("PATH_MISSING"),
      task: { container: { mounts: [{ type: "BIND", source: "/srv" }] } },
    },
    /stays down/,
    /held by \/srv/,
  ],
  "that path beside one that every host has": [
    {
      on: "a",
      a: withPath("PATH_LOCAL"),
      b: withPath("PATH_MISSING"),
      task: {
        container: { mounts: ["/etc/hosts", "/srv"].map((source) => ({ type: "BIND", source })) },
      },
    },
    /stays down/,
    /held by \/srv of this host/,
  ],
  "a volume without a repository": [
    database,
    /stays down/,
    /waits for volume data/,
    /no backup.*repository set/,
  ],
  "a volume with backups": [
    {
      ...database,
      cluster: { repository },
      volume: { labels: { "skep.backup": "@daily" }, backups: { lastAt } },
    },
    /stays down/,
    /waits/,
    /made 3 hours ago.*"skep volume restore data"/,
  ],
  "a backup that is lost": [
    { ...database, cluster: { repository }, volume: { backups: { lastAt, missing: {} } } },
    /stays down/,
    /waits/,
    /no backup -> run "skep volume backup data"/,
  ],
  "a volume of the host alone": [{ a: withCopy() }, /own volume data is lost/],
  "the last copy of a built image": [
    { on: "a", task: built, a: holder, c: { ...holder, ...down } },
    /stays down/,
    /cannot be had.*ssh:..b load -i image.tar"/,
  ],
  "two copies of it": [{ task: built, a: holder, b: holder }],
  "a saved copy of it": [
    {
      on: "a",
      task: built,
      a: holder,
      cluster: {
        repository,
        savedImages: { images: [{ id, state: "IMAGE_SAVED" }] },
      },
    },
    /pauses/,
    /from the repository/,
  ],
  "the last copy of a pulled image": [
    { on: "a", a: holder },
    /pauses/,
    /depends on its registry.*pull registry.test.web:1"/,
  ],
  "a site that leads to it": [
    { dns: ["192.0.2.1", "192.0.2.2"] },
    /shop.test get no answer at 192.0.2.1.*address add/,
  ],
  "a site that leads elsewhere": [{ dns: ["192.0.2.2"] }],
  "a site behind NAT": [{ dns: ["203.0.113.1"] }, /if DNS sends them to this host/],
  "the only proxy": [
    {
      dns: [],
      a: labelled("ssd"),
      cluster: { spec: { annotations: { labels: { [proxyLabels.nodes]: "disk=ssd" } } } },
    },
    /no other node serves routes.*--label-add disk=ssd b"/,
  ],
  "an address that can float": [{ dns: [ip], cluster: floating, b: standby() }],
  "one that cannot": [
    { dns: [ip], cluster: floating, b: standby("no link") },
    /has no other node to go to \(b: no link\)/,
  ],
};

describe("the forecast of a host's loss", () => {
  for (const [name, [given, ...want]] of Object.entries(rows)) {
    it(`judges ${name}`, async () => {
      const lines = await linesOf(given);
      assert.equal(lines.length, want.length, lines.join("\n"));
      for (const [at, pattern] of want.entries()) assert.match(lines[at] ?? "", pattern);
      await assertAccepted(lines.flatMap(advisedCommands));
    });
  }

  for (const [name, disk, freeBytes, want] of [
    ["nothing", "ssd", 2 ** 30, /^$/],
    ["a constraint", "hdd", 2 ** 30, /^no node can take it: service web cannot run on node b/],
    ["a full disk", "ssd", 0, /^no node can take it: node b has .* free/],
  ] as const) {
    it(`says that ${name} would hold a volume in a drain`, async () => {
      const volumes = { address: "192.0.2.1:7947", copies: [{ id: "copy", name: "data" }] };
      const { store, clock } = storeOf({
        ...database,
        task: { ...database.task, ...ssd },
        a: { ...labelled("ssd"), description: { volumes } },
        b: { ...labelled(disk), description: { volumes: { freeBytes } } },
      });
      const said = await forecast(store.view(), { node: "a", sites: new Map() }, clock);
      const volume = must(swarmCheckJson(said, []).Nodes[0]?.Loss.Volumes[0], "the volume");
      assert.match(volume.Obstacle ?? "", want);
    });
  }

  it("shows one instant while the store changes, and writes nothing", async () => {
    const { store, clock, proposer } = storeOf({ on: "aa" });
    const question = { node: "", sites: new Map() };
    const undisturbed = await forecast(store.view(), question, clock);
    assert.equal(proposer.proposals, 0);
    const steps = forecastSteps(store.view(), question, nowMs);
    let step = steps.next();
    await store.update((tx) => {
      tx.remove("node", "b");
      tx.remove("task", "t0");
      tx.remove("service", "service1");
    });
    while (!step.done) step = steps.next();
    assert.deepEqual(step.value, undisturbed);
  });
});
