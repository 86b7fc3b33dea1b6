import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { sleep } from "../../../../../../src/base/clock.ts";
import { ClusterError } from "../../../../../../src/base/errors.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { Notifier } from "../../../../../../src/platform/problems/manager/alerts/notifier.ts";
import { listProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { ProblemWatch } from "../../../../../../src/platform/problems/manager/journal/problem-watch.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";

describe("the notifier", () => {
  let memory: MemoryStore;
  let notifier: Notifier;
  let beats: string[];
  let beatErrors: string[];
  let hasQuorum: boolean;
  let messages: string[];
  let world: { role: "leader" | "follower" | "alone"; hangs: boolean; posts: number };

  const start = (): void => {
    const { store, clock } = memory;
    notifier = new Notifier({
      nodeId: "a",
      store,
      clock,
      log: silentLogger,
      isLeader: () => world.role === "leader",
      hasLeader: () => world.role !== "alone",
      readBarrier: async () => assert.ok(hasQuorum),
      async beat(url) {
        beats.push(url);
        return beatErrors.shift() ?? "";
      },
      async post(_webhook, { begun, over, note }) {
        world.posts += 1;
        if (world.hangs) return await sleep(clock, 10_000).then(() => "no answer");
        const words = [
          ...begun.map(({ name }) => `+${name}`),
          ...over.map(({ name }) => `-${name}`),
        ];
        messages.push(note ?? words.join(" "));
        return "";
      },
    });
    notifier.start();
  };
  const set = (id: string, state: "DOWN" | "READY_NODE") =>
    memory.store.update((tx) => {
      const status = { state, message: "", addr: "" };
      tx.update("node", { ...must(tx.get("node", id), id), status });
    });
  const wait = (seconds: number) => memory.clock.run(seconds * 1000);
  const webhook = () => memory.store.view().cluster()?.webhook;

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("cluster", aCluster({ webhook: { url: "http://hook", after: { seconds: 60 } } }));
    memory.seed("node", ...["a", "b"].map((id) => aNode({ id, description: { hostname: id } })));
    messages = [];
    beats = [];
    beatErrors = [];
    hasQuorum = true;
    world = { role: "leader", hangs: false, posts: 0 };
    start();
  });
  afterEach(() => notifier.stop());

  it("calls the heartbeat URL only as a leader with a quorum", async () => {
    await memory.store.update((tx) => {
      const changed = { ...must(webhook(), "the webhook"), heartbeatUrl: "http://beat" };
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), webhook: changed });
    });
    await wait(60);
    assert.deepEqual(beats, new Array(3).fill("http://beat"));
    hasQuorum = false;
    await wait(60);
    hasQuorum = true;
    world.role = "follower";
    await wait(60);
    assert.equal(beats.length, 3);
  });

  it("records two lost heartbeats in a row, and posts nothing without a webhook", async () => {
    await memory.store.update((tx) => {
      const changed = { ...must(webhook(), "the webhook"), url: "", heartbeatUrl: "http://beat" };
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), webhook: changed });
    });
    await set("a", "DOWN");
    beatErrors = ["", "lost", "", "lost", "lost", ""];
    for (const want of ["", "", "", "", "lost", ""]) {
      await wait(20);
      assert.equal(webhook()?.heartbeatError ?? "", want);
    }
    assert.equal(world.posts, 0);
  });

  it("says nothing of a short problem, and writes nothing", async () => {
    await set("a", "DOWN");
    await wait(40);
    await set("a", "READY_NODE");
    await wait(600);
    assert.deepEqual([messages, memory.proposer.proposals], [[], 2]);
  });

  it("tells once of problems that begin and end one after the other", async () => {
    for (const state of ["DOWN", "READY_NODE"] as const) {
      await set("a", state);
      await wait(20);
      await set("b", state);
      await wait(600);
    }
    assert.deepEqual(messages, ["+a +b", "-a -b"]);
  });

  it("takes a problem that flaps quickly for one", async () => {
    for (let round = 0; round < 30; round += 1) {
      await set("a", "DOWN");
      await wait(15);
      await set("a", "READY_NODE");
      await wait(30);
    }
    assert.deepEqual(messages, ["+a"]);
    await wait(60);
    assert.deepEqual(messages, ["+a", "-a"]);
  });

  it("grows quiet about a problem that flaps slowly", async () => {
    for (let round = 0; round < 20; round += 1) {
      await set("a", "DOWN");
      await wait(120);
      await set("a", "READY_NODE");
      await wait(120);
    }
    await wait(300);
    assert.deepEqual(messages, ["+a", "-a", "+a", "-a"]);
  });

  it("goes on under a new leader", async () => {
    await set("a", "DOWN");
    await wait(90);
    await notifier.stop();
    start();
    await wait(300);
    await notifier.stop();
    await set("a", "READY_NODE");
    start();
    await wait(300);
    assert.deepEqual(messages, ["+a", "-a"]);
  });

  it("tells of a problem and its end although no leader lasts, and keeps its start", async () => {
    const { store, clock } = memory;
    const problems = () => listProblems(store.view(), clock);
    const journal = { now: () => clock.now(), record() {}, openProblems: async () => [] };
    const elect = async (terms: number) => {
      for (let term = 0; term < terms; term += 1) {
        const watch = new ProblemWatch({
          ...memory,
          nodeId: "a",
          journal,
          problems,
          isLeader: () => true,
          hasLeader: () => true,
          log: silentLogger,
        });
        watch.start();
        await wait(20);
        watch.stop();
        await notifier.stop();
        start();
      }
    };
    await set("a", "DOWN");
    const seenAtMs = clock.now() + 5_000;
    await elect(3);
    assert.deepEqual([messages, memory.proposer.proposals], [[], 2]);
    await elect(1);
    assert.deepEqual([messages, (await problems())[0]?.sinceMs], [["+a"], seenAtMs]);
    await set("a", "READY_NODE");
    await elect(4);
    assert.deepEqual(messages, ["+a", "-a"]);
    await set("a", "DOWN");
    assert.equal((await problems())[0]?.sinceMs, clock.now());
  });

  it("tells of a silenced problem only when the silence is over", async () => {
    const silences = { list: [{ kind: "", name: "a", untilMs: memory.clock.now() + 600_000 }] };
    await memory.store.update((tx) =>
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), silences }),
    );
    for (const id of ["a", "b"]) await set(id, "DOWN");
    await wait(590);
    assert.deepEqual(messages, ["+b"]);
    await wait(20);
    assert.deepEqual(messages, ["+b", "+a"]);
  });

  it("does not repeat a message whose outcome it cannot store", async () => {
    await set("a", "DOWN");
    memory.proposer.refusal = new ClusterError("RESOURCE_EXHAUSTED", "busy");
    await wait(300);
    memory.proposer.refusal = undefined;
    await wait(60);
    assert.deepEqual([messages, webhook()?.told.length], [["+a"], 1]);
  });

  it("tries a webhook that hangs ever more rarely, and stores its error once", async () => {
    world.hangs = true;
    await set("a", "DOWN");
    await wait(1800);
    assert.ok(world.posts >= 8 && world.posts <= 12, `${world.posts} posts`);
    assert.deepEqual([webhook()?.error, memory.proposer.proposals], ["no answer", 2]);
    world.hangs = false;
    await wait(330);
    assert.deepEqual([messages, webhook()?.error], [["+a"], ""]);
  });

  it("says that a problem may have been missed", async () => {
    world.hangs = true;
    await set("a", "DOWN");
    await wait(90);
    await set("a", "READY_NODE");
    world.hangs = false;
    await wait(300);
    assert.match(messages.join("|"), /^the webhook works again[^|]*$/);
  });

  it("on a follower tells only that there is no leader", async () => {
    world.role = "follower";
    await set("b", "DOWN");
    for (const role of ["follower", "alone", "follower"] as const) {
      world.role = role;
      await wait(300);
    }
    assert.deepEqual(messages, ["+swarm", "-swarm"]);
  });

  it("has no timer without a webhook", async () => {
    await memory.store.update((tx) =>
      tx.update("cluster", { ...must(tx.cluster(), "the cluster"), webhook: null }),
    );
    await wait(10);
    assert.equal(memory.clock.pending, 0);
  });
});
