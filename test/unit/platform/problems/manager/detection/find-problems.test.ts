import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { ClusterInput } from "../../../../../../src/gen/skep/Cluster.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { evaluateService } from "../../../../../../src/platform/monitoring/manager/service-status/evaluate-service.ts";
import {
  findProblems,
  listProblems,
} from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { ago, exit1, nowMs, task } from "./tasks.ts";

interface Given {
  readonly cluster?: ClusterInput;
  readonly nodes?: readonly NodeInput[];
  readonly spec?: ServiceSpecInput;
  readonly service?: ServiceInput;
  readonly tasks?: readonly Task[];
  readonly volume?: VolumeInput;
  readonly releases?: readonly ReleaseInput[];
}

function storeOf({ cluster, nodes = [], spec, service, tasks, volume, releases = [] }: Given) {
  // The store stamps each object with the time of its last change.
  const memory = createMemoryStore(new FakeClock(nowMs - 900_000));
  memory.seed("cluster", aCluster(cluster));
  memory.seed("node", aNode(), ...nodes.map(aNode));
  if (tasks) memory.seed("service", aService({ spec: aServiceSpec(spec), ...service }));
  if (tasks) memory.seed("task", ...tasks);
  if (volume) memory.seed("volume", { id: "data", name: "data", ...volume });
  memory.seed("release", ...releases);
  return memory;
}

function assertProblems(given: Given, want: readonly RegExp[]): void {
  const found = [...findProblems(storeOf(given).store.view(), nowMs)].flat();
  const lines = found.map(({ kind, text }) => `${kind}: ${text}`);
  assert.equal(lines.length, want.length, lines.join("\n"));
  for (const [index, pattern] of want.entries()) assert.match(lines[index] ?? "", pattern);
}

const node = (hostname: string, more: NodeInput): NodeInput => ({
  id: hostname,
  ...more,
  description: { hostname, ...more.description },
});
const down = node("w2", { status: { state: "DOWN", message: "heartbeat failure" } });

describe("the problems of a service", () => {
  const two = { replicated: { replicas: 2 } };
  const updating = { updateStatus: { state: "UPDATING" } } as const;
  const full = "no suitable node (insufficient resources on 1 node)";
  const failed = (...ages: number[]) => ages.map((age) => task("FAILED", age, exit1));
  const oom = (age: number) =>
    task("FAILED", age, "oom", { status: { runningAt: ago(age + 200) } });
  const once = { spec: aTaskSpec({ restart: { condition: "RESTART_NONE" } }) };
  const hourly = { spec: aTaskSpec({ restart: { delay: { seconds: 3600 } } }) };
  const fixed = { specVersion: { index: 2 }, spec: aTaskSpec({ container: { image: "web:2" } }) };
  const job = { spec: { replicatedJob: { totalCompletions: 1 } } };
  const run = { slot: 0, jobIteration: { index: 0 }, desiredState: "COMPLETE" } as const;
  const rolledBack = (seconds: number) =>
    ({ state: "ROLLBACK_COMPLETED", startedAt: ago(seconds), completedAt: ago(seconds) }) as const;
  const up = task("RUNNING", 900);
  // The task has failed release 1, and release 2 has succeeded since.
  const migration = (spec: ServiceSpecInput, more: Parameters<typeof task>[3]): Given => ({
    spec: { ...spec, annotations: { name: "web", labels: { [stackLabel]: "shop" } } },
    tasks: [task("FAILED", 900, exit1, { ...more, ...once, id: "blamed" })],
    releases: [
      {
        id: "shop/1",
        stack: "shop",
        number: 1,
        state: "RELEASE_FAILED",
        failure: { taskId: "blamed" },
      },
      { id: "shop/2", stack: "shop", number: 2, state: "RELEASE_DEPLOYED" },
    ],
  });

  const rows: Record<string, [Given, state: string, ...want: RegExp[]]> = {
    "that runs": [{ tasks: [up] }, "running"],
    "that was just created": [{ tasks: [] }, "starting"],
    "that is scaled up": [
      { spec: two, tasks: [up, task("PENDING", 1, "", { slot: 2 })] },
      "starting",
    ],
    "with 0 replicas": [{ spec: { replicated: { replicas: 0 } }, tasks: [] }, "stopped"],
    "that pulls its image": [{ tasks: [task("PREPARING", 9, "pulling 1MB/9MB")] }, "starting"],
    "whose pull has stalled": [
      { tasks: [task("PREPARING", 400, "pulling 1MB/9MB, stalled")] },
      "down",
      /^replicas: .* 0 of 1 tasks: .*preparing/,
    ],
    "in a stop-first update": [
      { service: updating, tasks: [task("SHUTDOWN", 2), task("PENDING", 1, full)] },
      "starting",
    ],
    "that is being removed": [{ service: { pendingDelete: true }, tasks: failed(1) }, "down"],
    "that fits nowhere": [
      { spec: two, tasks: [up, task("PENDING", 1, full, { slot: 2 })] },
      "degraded",
      /^replicas: service web runs 1 of 2 tasks: no suitable node/,
    ],
    "whose node is down": [
      { nodes: [down], tasks: [task("RUNNING", 900, "", { nodeId: "w2" })] },
      "down",
      /^node-down: node w2 is down: heartbeat failure$/,
      /^replicas: .*: node w2 is down$/,
    ],
    "that is global, with a node down": [
      {
        nodes: [down],
        spec: { global: {} },
        tasks: ["node1", "w2"].map((nodeId) => task("RUNNING", 900, "", { slot: 0, nodeId })),
      },
      "running",
      /^node-down/,
    ],
    "that has failed once": [
      { tasks: [...failed(2), task("READY", 1)] },
      "down",
      /^replicas.*exit/,
    ],
    "that has come back": [{ tasks: [...failed(9), task("RUNNING", 1)] }, "running"],
    "in a crash loop": [
      { tasks: [...failed(14, 8, 2), task("READY", 1)] },
      "crashing",
      /^crash-loop: service web keeps failing, and runs 0 of 1 tasks: task: non-zero exit \(1\)$/,
    ],
    "that runs between two crashes": [
      { tasks: [...failed(19, 13, 7), task("RUNNING", 1)] },
      "crashing",
      /^crash-loop: service web keeps failing: /,
    ],
    "that crashes every few minutes": [
      { tasks: [oom(600), oom(390), oom(180), task("RUNNING", 170)] },
      "crashing",
      /^crash-loop/,
    ],
    "after a crash loop": [{ tasks: [...failed(90, 80, 70), task("RUNNING", 65)] }, "running"],
    "that was mended": [
      {
        service: { specVersion: { index: 2 } },
        tasks: [...failed(9, 8, 7), task("RUNNING", 1, "", fixed)],
      },
      "running",
    ],
    "that fails once a day": [
      { tasks: [...failed(172_800, 86_400, 9), task("RUNNING", 1)] },
      "running",
    ],
    "whose command keeps ending": [
      { tasks: [14, 8, 2].map((age) => task("COMPLETE", age)) },
      "crashing",
      /exit code 0/,
    ],
    "that has ended as it should": [{ tasks: [task("COMPLETE", 900, "", once)] }, "completed"],
    "that rests for its restart delay": [
      {
        tasks: [
          task("COMPLETE", 900, "", hourly),
          task("READY", 899, "", { ...hourly, desiredState: "READY" }),
        ],
      },
      "completed",
    ],
    "that is not restarted": [
      { tasks: [task("FAILED", 900, exit1, once)] },
      "down",
      /exit \(1\), and its restart policy allows no further attempt/,
    ],
    "that waits for its volume": [
      { tasks: [task("PENDING", 1, "volume data is on node w2, which is down")] },
      "down",
      /^volume: service web waits for its volume, and runs 0 of 1 tasks: volume data is on/,
    ],
    "whose update is paused": [
      {
        service: { updateStatus: { state: "UPDATE_PAUSED", message: "paused due to task x" } },
        tasks: [up, task("REJECTED", 5, "no such image", { id: "x" })],
      },
      "running",
      /^update: service web: paused due to task x: no such image; to complete it, run `skep service resume web --if-revision 1`$/,
    ],
    "whose update finds no place": [
      { service: updating, tasks: [up, task("PENDING", 400, full)] },
      "running",
      /^update: .* does not go on: no suitable node/,
    ],
    "that has rolled itself back": [
      {
        service: {
          updateStatus: rolledBack(60),
          failures: { records: [{ at: ago(61), cause: "oom" }] },
        },
        tasks: [up],
      },
      "running",
      /^update: service web: its update has failed and was rolled back: oom$/,
    ],
    "that did so yesterday": [
      { service: { updateStatus: rolledBack(86_400) }, tasks: [up] },
      "running",
    ],
    "that a user has rolled back": [
      { service: { updateStatus: rolledBack(60), previousSpec: aServiceSpec() }, tasks: [up] },
      "running",
    ],
    "that is a finished job": [{ ...job, tasks: [task("COMPLETE", 900, "", run)] }, "completed"],
    "that is a job, finished at its fourth attempt": [
      {
        ...job,
        tasks: [
          ...[9, 8, 7].map((age) =>
            task("FAILED", age, exit1, { ...run, desiredState: "SHUTDOWN" }),
          ),
          task("COMPLETE", 1, "", run),
        ],
      },
      "completed",
    ],
    "that is a failed job": [
      { ...job, tasks: [task("FAILED", 900, exit1, { ...run, ...once })] },
      "failed",
      /^job: job web has failed: task: non-zero/,
    ],
    "that is a job, whose failed deploy was undone": [migration(job.spec, run), "stopped"],
    "that runs once, and whose failed deploy was undone": [migration({}, {}), "stopped"],
    "that is a job, and has failed a deploy with its present spec": [
      migration({ ...job.spec, task: once.spec }, run),
      "failed",
      /^job: job web has failed/,
    ],
    "that is a job without a place": [
      { ...job, tasks: [task("PENDING", 9, full, run)] },
      "waiting",
      /^job: job web does not run: no suitable/,
    ],
  };
  for (const [name, [given, state, ...want]] of Object.entries(rows)) {
    it(name, () => {
      assertProblems(given, want);
      const view = storeOf(given).store.view();
      const service = must(view.get("service", "service1"), "the service");
      assert.equal(evaluateService(view, service, nowMs).state, state);
    });
  }
});

describe("the problems of nodes and backups", () => {
  const manager = (name: string, reachability: "REACHABLE" | "UNREACHABLE") =>
    node(name, { managerStatus: { reachability } });
  const nightly = {
    labels: { "skep.backup": "@daily" },
    name: "data",
    home: { nodeId: "home", copyId: "c" },
  };
  const repository = (status: object): Given => ({
    cluster: { repository: { spec: { clusterInterval: { seconds: 3600 } }, status } },
  });
  const possible: Given = {
    cluster: { repository: { id: "r" } },
    nodes: [
      node("home", {
        id: "home",
        description: { volumes: { copies: [{ id: "c", name: "data" }] } },
      }),
    ],
  };
  const pressure = { shortages: [{ message: "its disk is full" }] };

  const rows: Record<string, [Given, ...want: RegExp[]]> = {
    "a drained node that is off": [{ nodes: [{ ...down, spec: { availability: "DRAIN" } }] }],
    "a drained node whose task serves without its daemon": [
      {
        nodes: [
          node("w2", {
            spec: { availability: "DRAIN" },
            status: { state: "DOWN", hostAnswers: true },
          }),
        ],
        tasks: [aTask({ nodeId: "w2", desiredState: "SHUTDOWN", unreachable: {} })],
      },
      /^node-down: node w2 is down; its host still answers/,
    ],
    "a manager whose host answers, and that may have gone back to a snapshot": [
      {
        nodes: [
          node("w2", {
            managerStatus: { reachability: "REACHABLE" },
            status: { state: "DOWN", hostAnswers: true },
          }),
        ],
      },
      /^node-down: node w2 is down; .*: do what "skep info" says there.*; if it reports no error, run "systemctl restart/,
    ],
    "a manager that a forced cluster has left behind, for which a restart does nothing": [
      {
        cluster: { removedRaftIds: [{ nodeId: "w2", dropped: true }] },
        nodes: [node("w2", { status: { state: "DOWN", hostAnswers: true } })],
      },
      /^node-down: node w2 is down: to use .*"skep swarm leave --force".*"skep node rm w2"$/,
    ],
    "a host without its daemon that has lost a data path": [
      {
        nodes: [
          node("w2", { status: { state: "DOWN", hostAnswers: true } }),
          node("w3", {
            description: {
              hostname: "w3",
              dataPaths: { broken: [{ nodeId: "w2", isEncrypted: true }] },
            },
          }),
        ],
      },
      /^node-down: node w2 is down; .*, but the data path from w3 to its tasks is broken: run/,
    ],
    "a node after an election": [{ nodes: [node("w2", { status: { state: "UNKNOWN" } })] }],
    "a node under pressure": [
      { nodes: [node("w2", { description: { pressure } })] },
      /^node-pressure: node w2 is under pressure: its disk is full$/,
    ],
    "two managers": [{ nodes: [manager("a", "REACHABLE"), manager("b", "REACHABLE")] }],
    "a missing manager": [
      {
        nodes: [manager("a", "REACHABLE"), manager("b", "REACHABLE"), manager("c", "UNREACHABLE")],
      },
      /^quorum: .* 2 of 3 managers are reachable, and the swarm needs 2; missing: c$/,
    ],
    "a backup in time": [{ ...possible, volume: { ...nightly, backups: { triedAt: ago(600) } } }],
    "a failed backup": [
      { volume: { ...nightly, backups: { error: "no space\nleft" } } },
      /^backup: the backup of volume data has failed: no space left$/,
    ],
    "a failed backup without a schedule": [{ volume: { backups: { error: "no space" } } }],
    "a backup that does not begin": [
      { ...possible, volume: { ...nightly, backups: { triedAt: ago(3 * 86_400) } } },
      /data is overdue by 2 days/,
    ],
    "a backup that does not end": [
      { ...possible, volume: { ...nightly, backups: { triedAt: ago(30_000), run: { id: "r" } } } },
      /has not ended after 8 hours/,
    ],
    "a saved swarm": [repository({ backupAt: ago(3700) })],
    "a swarm that is not saved": [repository({ backupAt: ago(9000) }), /swarm is overdue/],
    "a failing repository, without its error": [
      repository({ backupAt: ago(1), backupError: "s3:key", pruneError: "s3:key" }),
      /^backup: the backup of the swarm has failed: "skep[^:]*$/,
      /^backup: old backups could not be removed: "skep[^:]*$/,
    ],
  };
  for (const [name, [given, ...want]] of Object.entries(rows)) {
    it(name, () => assertProblems(given, want));
  }

  it("are counted beyond a thousand", async () => {
    const nodes = Array.from({ length: 1003 }, (_, index) => ({ ...down, id: `n${index}` }));
    const { store, clock } = storeOf({ nodes });
    const problems = await listProblems(store.view(), clock);
    assert.deepEqual(
      [problems.length, problems.at(-1)?.text],
      [1001, "3 more problems are not listed"],
    );
  });
});

describe("the problems of sites and releases", () => {
  const routed = (name: string, stack: string) =>
    aService({
      id: name,
      spec: aServiceSpec({
        annotations: { name, labels: { "skep.routes": "shop.test:80", [stackLabel]: stack } },
        replicated: { replicas: 0 },
      }),
    });
  const linesOf = (seed: (memory: MemoryStore) => void, features = ["routes"]): string[] => {
    const memory = createMemoryStore();
    memory.seed("node", aNode({ description: { hostname: "host1", features } }));
    memory.seed("service", routed("a", "shop"));
    seed(memory);
    const found = [...findProblems(memory.store.view(), nowMs)].flat();
    return found.map(({ kind, stack, text }) => `${kind} [${stack}] ${text}`);
  };
  const ownCertificate = (days: number) => (memory: MemoryStore) => {
    const times = { validFrom: ago(300 * 86_400), expiresAt: ago(-days * 86_400) };
    const served = { issuer: "ISSUER_SECRET", origin: "tls", ...times } as const;
    memory.seed("certificate", { id: "shop.test", wanted: "ISSUER_SECRET", served });
  };
  const failure = (seconds: number): ReleaseInput => ({
    state: "RELEASE_FAILED",
    failure: { message: "its migration has failed" },
    endedAt: ago(seconds),
  });
  const releases =
    (...given: ReleaseInput[]) =>
    (memory: MemoryStore) =>
      memory.seed(
        "release",
        ...given.map((input, index) => ({
          id: `r${index}`,
          stack: "shop",
          number: index + 1,
          ...input,
        })),
      );
  const failed = /^release \[shop\] release 1 of stack shop has failed: its migration has failed$/;

  const rows: Record<string, [(memory: MemoryStore) => void, RegExp]> = {
    "a valid certificate": [ownCertificate(60), /^$/],
    "one that expires": [ownCertificate(3), /^certificate \[shop\] site shop.test: .* expires at/],
    "a route that another stack has": [
      (memory) => memory.seed("service", routed("b", "bank")),
      /^route \[bank\] the route shop.test of service b is not served: another stack has/,
    ],
    "a failed release": [releases(failure(60)), failed],
    "one that is tried again": [releases(failure(60), { state: "RELEASE_DEPLOYING" }), failed],
    "one with a good successor": [releases(failure(60), { state: "RELEASE_DEPLOYED" }), /^$/],
    "one of yesterday": [releases(failure(86_400)), /^$/],
    "one of a removed stack": [releases({ ...failure(60), stack: "blog" }), /^$/],
  };
  for (const [name, [seed, want]] of Object.entries(rows)) {
    it(name, () => assert.match(linesOf(seed).join("\n"), want));
  }
});
