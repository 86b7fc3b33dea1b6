import assert from "node:assert/strict";
import type { NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { ReleaseStepInput } from "../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpecInput } from "../../../../../src/gen/skep/ServiceSpec.ts";
import type { StepProgress } from "../../../../../src/gen/skep/StepProgress.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import type { TaskSpecInput } from "../../../../../src/gen/skep/TaskSpec.ts";
import type { UpdateState } from "../../../../../src/gen/skep/UpdateState.ts";
import { neededReferences } from "../../../../../src/platform/images/manager/needed-images.ts";
import { FetchProgress } from "../../../../../src/platform/images/manager/prefetch/fetch-progress.ts";
import {
  type PrefetchCause,
  planPrefetches,
} from "../../../../../src/platform/images/manager/prefetch/plan-prefetches.ts";
import { Prefetches } from "../../../../../src/platform/images/manager/prefetch/prefetches.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { aServiceSpec, aTask } from "../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import {
  aHost,
  aNamedService,
  aVolume,
  type State,
  stateWith,
} from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";

const host = (n: number, architecture = "x86_64", given: NodeInput = {}) =>
  aHost(n, { images: {}, platform: { os: "linux", architecture } }, given);
const hosts = [host(1), host(2), host(3)];
const paused = [host(1), host(2, "x86_64", { spec: { availability: "PAUSE" } }), host(3)];

interface Step extends ReleaseStepInput {
  readonly after?: string;
  readonly task?: TaskSpecInput;
  readonly mode?: ServiceSpecInput;
}

function step(name: string, image: string, { after, task, mode, ...given }: Step = {}) {
  const container = { image, ...task?.container };
  const spec = aServiceSpec({ annotations: { name }, task: { ...task, container }, ...mode });
  const dependsOn = after ? [{ service: after, condition: "service_healthy" }] : [];
  return { name, image, spec, dependsOn, action: "STEP_CREATE", ...given } as const;
}

const releaseOf = (...steps: ReleaseStepInput[]) =>
  completeObject("release", { id: "shop/1", stack: "shop", state: "RELEASE_DEPLOYING", steps });
const db = step("db", "db:1");
const app = (given: Step = {}) => step("app", "app:2", { after: "db", ...given });
const update = { action: "STEP_UPDATE", serviceId: "app" } as const;
const replicas = (count: number) => ({ mode: { replicated: { replicas: count } } });
const mounting = {
  task: { container: { mounts: [{ type: "VOLUME" as const, source: "data", target: "/data" }] } },
};
const taskOn = (nodeId: string, image: string, given: TaskInput = {}) =>
  aTask({ id: nodeId, serviceId: "app", nodeId, spec: { container: { image } }, ...given });
const running = (image: string, given: TaskInput = {}) => ({
  service: [aNamedService("app")],
  task: [taskOn("node3", image, given)],
});

function planned(cause: PrefetchCause, given: State = {}): string[] {
  return planPrefetches(stateWith({ node: hosts, ...given }), cause, 0).map(
    ({ nodeId, reference, mayPull }) => `${nodeId} ${mayPull ? "pulls" : "copies"} ${reference}`,
  );
}

table(
  "while a release waits for its database on node1",
  ([steps, given]: [ReleaseStepInput[], State?]) =>
    planned({ table: "release", object: releaseOf(...steps) }, given).filter(
      (line) => line !== "node1 copies db:1",
    ),
  {
    "one node pulls for one replica": [[[db, app()]], ["node2 pulls app:2"]],
    "the nodes of further replicas copy from it": [
      [[db, app(replicas(2))]],
      ["node2 pulls app:2", "node3 copies app:2"],
    ],
    "no node fetches for no replica": [[[db, app(replicas(0))]], []],
    "a global service goes to all nodes that accept tasks": [
      [[db, app({ mode: { replicated: null, global: {} } })], { node: paused }],
      ["node1 pulls app:2", "node3 copies app:2"],
    ],
    "each architecture pulls": [
      [[db, app(replicas(2))], { node: [host(1), host(2), host(3, "aarch64")] }],
      ["node2 pulls app:2", "node3 pulls app:2"],
    ],
    "constraints count": [
      [[db, app({ task: { placement: { constraints: ["node.hostname==host3"] } } })]],
      ["node3 pulls app:2"],
    ],
    "platforms count": [
      [
        [db, app({ task: { placement: { platforms: [{ architecture: "arm64" }] } } })],
        { node: [host(1), host(2), host(3, "aarch64")] },
      ],
      ["node3 pulls app:2"],
    ],
    "no node fetches for a service that fits nowhere": [
      [[db, app({ task: { placement: { constraints: ["node.hostname==none"] } } })]],
      [],
    ],
    "a volume's home fetches": [
      [[db, app(mounting)], { volume: [aVolume({ home: { nodeId: "node3" } })] }],
      ["node3 pulls app:2"],
    ],
    "so does the home that an earlier step will give it": [
      [[step("db", "db:1", mounting), app(mounting)]],
      ["node1 pulls app:2"],
    ],
    "a job leaves its node to the next service": [
      [
        [
          db,
          app({ mode: { replicated: null, replicatedJob: { totalCompletions: 1 } } }),
          step("web", "web:1"),
        ],
      ],
      ["node2 pulls app:2", "node2 pulls web:1"],
    ],
    "a replica stays on its node": [[[db, app(update)], running("app:1")], ["node3 pulls app:2"]],
    "a node that runs the image fetches nothing": [[[db, app(update)], running("app:2")], []],
    "the node of a finished run does not count": [
      [[db, app(update)], running("app:1", { status: { state: "COMPLETE" } })],
      ["node2 pulls app:2"],
    ],
    "a step that begins at once leaves the pull to its task": [
      [[step("db", "db:1", { action: "STEP_KEEP" }), app()]],
      ["node1 copies app:2"],
    ],
    "so does a later step with the same image": [
      [[db, step("app", "db:1", { after: "db" })]],
      ["node2 copies db:1"],
    ],
    "a stopped service needs nothing": [[[db, app({ staysStopped: true })]], []],
  },
);

interface Update {
  readonly state?: UpdateState;
  readonly previous?: string;
  readonly constraints?: string[];
  readonly given?: State;
}

table(
  "the node of a service fetches its new image",
  ({ state = "UPDATING", previous = "app:1", constraints = [], given }: Update) => {
    const task = { container: { image: "app:2" }, placement: { constraints } };
    const previousSpec = aServiceSpec({ task: { container: { image: previous } } });
    const object = aNamedService("app", { task }, { previousSpec, updateStatus: { state } });
    return planned({ table: "service", object }, { task: [taskOn("node2", "app:1")], ...given });
  },
  {
    "in an update": [{}, ["node2 copies app:2"]],
    "in a rollback": [{ state: "ROLLBACK_STARTED" }, ["node2 copies app:2"]],
    "not in a paused update": [{ state: "UPDATE_PAUSED" }, []],
    "not in an update of other settings": [{ previous: "app:2" }, []],
    "not if the service leaves it": [{ constraints: ["node.id!=node2"] }, []],
    "not if it is paused": [{ given: { node: paused } }, []],
    "not if its task has ended": [
      { given: { task: [taskOn("node2", "app:1", { desiredState: "SHUTDOWN" })] } },
      [],
    ],
  },
);

const moving = aVolume({
  users: [{ service: "app", slot: 1, isCurrent: true }],
  transfer: { id: "t", toNodeId: "node2" },
});
const user = (image: string) => aNamedService("app", { task: { container: { image } } });

describe("the leader's prefetches", () => {
  function leader() {
    const { store, seed } = createMemoryStore();
    seed("node", ...hosts);
    const woken = new Set<string>();
    const wakeSession = (nodeId: string) => void woken.add(nodeId);
    const prefetches = new Prefetches({ store, clock: new FakeClock(), wakeSession });
    const told = (nodeId: string) => prefetches.messageFor(nodeId).upcomingImages;
    return { store, seed, woken, told };
  }
  const image = { reference: "app:2", registryAuth: "login" };
  const release = releaseOf(db, app({ task: { container: { registryAuth: "login" } } }));

  it("last from the start of a release to its end, and its images are kept as long as it is", async () => {
    const { store, woken, told } = leader();
    await store.update((tx) => tx.create("release", release));
    assert.deepEqual([...woken], ["node1", "node2"]);
    assert.deepEqual([told("node2"), told("node3")], [[{ ...image, mayPull: true }], undefined]);
    assert.ok(neededReferences(store.view()).has("app:2"));
    woken.clear();
    await store.update((tx) =>
      tx.update("release", {
        ...release,
        ...tx.get("release", release.id),
        state: "RELEASE_UNDOING",
        failure: { message: "failed", at: null, taskId: "", log: "", isLogRead: false },
      }),
    );
    assert.deepEqual([woken.has("node2"), told("node2")], [true, undefined]);
    await store.update((tx) => tx.remove("release", release.id));
    assert.ok(!neededReferences(store.view()).has("app:2"));
  });

  for (const [name, nodeIds, want] of [
    ["go on pulling for a task that joins", ["node3", "node2"], { ...image, mayPull: true }],
    ["leave the registry to a task that went elsewhere", ["node3"], image],
  ] as const) {
    it(name, async () => {
      const { store, told } = leader();
      await store.update((tx) => tx.create("release", release));
      await store.update((tx) => {
        for (const nodeId of nodeIds) tx.create("task", taskOn(nodeId, "app:2"));
      });
      assert.deepEqual(told("node2"), [want]);
    });
  }

  it("follow the image of a moving volume's user", async () => {
    const { store, told } = leader();
    await store.update((tx) => {
      tx.create("service", user("app:1"));
      tx.create("volume", moving);
    });
    assert.deepEqual(told("node2"), [{ reference: "app:1", registryAuth: "", mayPull: true }]);
    await store.update((tx) =>
      tx.update("service", { ...user("app:2"), meta: tx.get("service", "app")?.meta ?? null }),
    );
    assert.deepEqual(told("node2"), [{ reference: "app:2", registryAuth: "", mayPull: true }]);
  });
});

describe("the progress of downloads", () => {
  const report = { images: [{ reference: "app:2", note: "pulling 1MB/2MB" }] };
  const shown = { service: "app", hostname: "host2", note: "pulling 1MB/2MB" };

  it("is shown at the first step that needs the image, until the node falls silent", async () => {
    const clock = new FakeClock();
    const progress = new FetchProgress(clock);
    const release = releaseOf(db, app(), step("web", "app:2"));
    const steps = release.steps.map(({ name }) => ({
      name,
      state: "waiting",
      readyTasks: 0,
      wantedTasks: 0,
      note: "",
    }));
    const read = (now: StepProgress[] = steps) =>
      progress.addToSteps(stateWith({ node: hosts }), release, now).map((it) => it.fetches);
    progress.report("node2", report);
    assert.deepEqual(read(), [undefined, { fetches: [shown] }, undefined]);
    const watched = steps.map((it) => ({ ...it, state: "working", isUp: true }));
    assert.deepEqual(read(watched), [undefined, undefined, undefined]);
    await clock.advance(6_000);
    assert.deepEqual(read(), [undefined, undefined, undefined]);
  });

  it("is shown for a move until its destination has the image", () => {
    const progress = new FetchProgress(new FakeClock());
    const read = (node = host(2)) =>
      progress.ofTransfer(stateWith({ node: [node], service: [user("app:2")] }), moving);
    assert.deepEqual(read(), [{ ...shown, note: "" }]);
    progress.report("node2", report);
    assert.deepEqual(read(), [shown]);
    assert.deepEqual(read(aHost(2, { images: { images: [{ tags: [{ name: "app:2" }] }] } })), []);
  });
});
