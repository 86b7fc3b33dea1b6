import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { sleep } from "../../../../src/base/clock.ts";
import { ClusterError, isClusterError } from "../../../../src/base/errors.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { AssignmentsMessageInput } from "../../../../src/gen/skep/AssignmentsMessage.ts";
import type { SessionMessageInput } from "../../../../src/gen/skep/SessionMessage.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { Dispatcher } from "../../../../src/manager/dispatcher/dispatcher.ts";
import { recordRemoved } from "../../../../src/manager/membership/removed-members.ts";
import { evictedMessage } from "../../../../src/model/may-still-run.ts";
import { aNetwork, aNode, aService, aTask } from "../../../support/fakes/builders.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore, type MemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

interface Agent {
  sessionId: string;
  readonly sessions: SessionMessageInput[];
  readonly messages: AssignmentsMessageInput[];
  readonly abort: AbortController;
  error: unknown;
}

describe("the dispatcher", () => {
  let memory: MemoryStore;
  let dispatcher: Dispatcher;
  let kind: "answering" | "silent";

  beforeEach(() => {
    kind = "silent";
    memory = createMemoryStore();
    memory.seed("node", aNode({ status: { state: "READY_NODE" } }), aNode({ id: "node2" }));
  });
  afterEach(() => dispatcher.stop());

  async function start(): Promise<void> {
    const { store, clock } = memory;
    dispatcher = new Dispatcher({
      store,
      nodeId: "manager1",
      peers: () => [{ nodeId: "manager1", address: "10.0.0.1:2377" }],
      clock,
      hosts: {
        accepted: () => undefined,
        connect: () => ({ state: () => ({ kind, safeForMs: 0 }), probeOften() {}, stop() {} }),
      },
      random: seededRandom(1),
      log: silentLogger,
    });
    const begun = dispatcher.start();
    await settle();
    await begun;
  }

  async function connect(nodeId: string, address = "10.77.0.1"): Promise<Agent> {
    const agent: Agent = {
      sessionId: "",
      sessions: [],
      messages: [],
      abort: new AbortController(),
      error: undefined,
    };
    const fail = (error: unknown) => {
      agent.error = error;
    };
    dispatcher
      .session(
        nodeId,
        { description: aNode().description, address },
        async (message) => {
          agent.sessions.push(message);
        },
        agent.abort.signal,
      )
      .catch(fail);
    await settle();
    agent.sessionId = agent.sessions[0]?.sessionId ?? "";
    dispatcher
      .assignments(
        nodeId,
        { sessionId: agent.sessionId },
        async (message) => {
          agent.messages.push(message);
        },
        agent.abort.signal,
      )
      .catch(fail);
    await settle();
    return agent;
  }

  const state = (id = "node1") => memory.store.view().get("node", id)?.status?.state;

  it("registers a node, and sends it the managers and its node object", async () => {
    await start();
    const agent = await connect("node1", "10.77.0.9");
    assert.equal(state(), "READY_NODE");
    assert.equal(memory.store.view().get("node", "node1")?.status?.addr, "10.77.0.9");
    assert.equal(agent.sessions[0]?.managers?.[0]?.peer?.address, "10.0.0.1:2377");
    await memory.store.update((tx) => {
      const node = tx.get("node", "node1");
      if (node) tx.update("node", { ...node, role: "MANAGER" });
    });
    await settle();
    assert.equal(agent.sessions.length, 2);
    assert.equal(agent.sessions[1]?.node?.role, "MANAGER");
  });

  it("sends a node the raft ids that it has lost", async () => {
    memory.seed("cluster", { id: "cluster1" });
    await start();
    const [agent, other] = [await connect("node1"), await connect("node2")];
    await memory.store.update((tx) => {
      const removed = (raftId: number, nodeId: string) => ({ raftId, nodeId, dropped: false });
      recordRemoved(tx, [removed(7, "node1"), removed(8, "node3"), removed(9, "node1")]);
    });
    await settle();
    assert.deepEqual(
      agent.sessions.map(({ formerRaftIds }) => formerRaftIds),
      [[], [7, 9]],
    );
    assert.equal(other.sessions.length, 1);
  });

  it("marks a node as down after three periods without a heartbeat", async () => {
    await start();
    const agent = await connect("node1");
    for (let beat = 0; beat < 5; beat += 1) {
      await memory.clock.run(5_000);
      const nextMs = dispatcher.heartbeat("node1", agent.sessionId);
      assert(nextMs >= 4_500 && nextMs <= 5_500);
    }
    assert.equal(state(), "READY_NODE");
    await memory.clock.run(14_999);
    assert.equal(state(), "READY_NODE");
    await memory.clock.run(2);
    assert.equal(state(), "DOWN");
    assert.equal(memory.store.view().get("node", "node1")?.status?.message, "heartbeat failure");
    assert.throws(() => dispatcher.heartbeat("node1", agent.sessionId), /open a new one/);
    await connect("node1");
    assert.equal(state(), "READY_NODE");
  });

  for (const isWritten of [true, false]) {
    it(`keeps a node up that returns while it is marked as down, and that write ${isWritten ? "succeeds" : "fails"}`, async () => {
      await start();
      await connect("node1");
      const { proposer, clock } = memory;
      await clock.run(14_900);
      const propose = proposer.propose.bind(proposer);
      proposer.propose = async (data) => {
        proposer.propose = propose;
        await sleep(clock, 100);
        if (!isWritten) throw new ClusterError("UNAVAILABLE", "no majority");
        return await propose(data);
      };
      await clock.run(150);
      await connect("node1");
      await clock.run(14_000);
      assert.equal(state(), "READY_NODE");
    });
  }

  it("opens no session without a majority", async () => {
    await start();
    await connect("node1");
    memory.proposer.refusal = new ClusterError("UNAVAILABLE", "no majority");
    const { description } = aNode();
    const { signal } = new AbortController();
    await assert.rejects(
      dispatcher.session(
        "node1",
        { description, address: "10.77.0.9" },
        async () => assert.fail("told something"),
        signal,
      ),
      /no majority/,
    );
  });

  it("marks a node as down as soon as it leaves", async () => {
    await start();
    const agent = await connect("node1");
    await assert.rejects(dispatcher.handleNodeLeave("node1", "other"), /open a new one/);
    assert.equal(state(), "READY_NODE");
    await dispatcher.handleNodeLeave("node1", agent.sessionId);
    assert.equal(state(), "DOWN");
    const { status } = memory.store.view().get("node", "node1") ?? {};
    assert.equal(status?.message, "the node has left the swarm");
    assert.throws(() => dispatcher.heartbeat("node1", agent.sessionId), /open a new one/);
    await memory.clock.run(60_000);
    assert.equal(
      memory.store.view().get("node", "node1")?.status?.message,
      "the node has left the swarm",
    );
  });

  it("distinguishes a shutdown from a departure", async () => {
    await start();
    const { sessionId } = await connect("node1");
    const before = must(memory.store.view().get("node", "node1")?.description, "its description");
    await dispatcher.updateDescription("node1", sessionId, { ...before, shuttingDown: true });
    await dispatcher.handleNodeLeave("node1", sessionId);
    const { status } = memory.store.view().get("node", "node1") ?? {};
    assert.equal(status?.message, "the node's machine was shut down");
    await connect("node1");
    assert.equal(state(), "READY_NODE");
  });

  it("does not know which nodes are up after a change of leader", async () => {
    memory.seed("node", aNode({ id: "node3", status: { state: "DOWN", message: "x" } }));
    await start();
    assert.deepEqual([state("node1"), state("node3")], ["UNKNOWN", "DOWN"]);
    await connect("node1");
    assert.equal(state("node1"), "READY_NODE");
    await memory.clock.run(30_001);
    assert.equal(state("node2"), "DOWN");
  });

  it("marks no node as down while many others connect after a change of leader", async () => {
    const ids = Array.from({ length: 80 }, (_, at) => `many${at}`);
    memory.seed("node", ...ids.map((id) => aNode({ id, status: { state: "READY_NODE" } })));
    await start();
    const beats: (() => void)[] = [];
    for (const id of ids) {
      const { sessionId } = await connect(id);
      beats.push(() => void dispatcher.heartbeat(id, sessionId));
      await memory.clock.run(250);
      for (const beat of beats) beat();
    }
    for (const id of ["node1", "node2"]) assert.notEqual(state(id), "DOWN", `${id} may still come`);
    for (let second = 0; second < 12; second += 1) {
      await memory.clock.run(1_000);
      for (const beat of beats) beat();
    }
    for (const id of ids) assert.equal(state(id), "READY_NODE");
    for (const id of ["node1", "node2"]) assert.equal(state(id), "DOWN");
  });

  it("waits two periods for the nodes of a small cluster after a change of leader", async () => {
    await start();
    await connect("node1");
    await memory.clock.run(9_990);
    assert.notEqual(state("node2"), "DOWN");
    await memory.clock.run(20);
    assert.equal(state("node2"), "DOWN");
  });

  it("ends a session when the node opens a newer one or is removed", async () => {
    await start();
    const old = await connect("node1");
    const agent = await connect("node1");
    assert.match(String(old.error), /newer session/);
    await memory.store.update((tx) => tx.remove("node", "node1"));
    await settle();
    assert.match(String(agent.error), /was removed/);
    await assert.rejects(
      dispatcher.session(
        "node1",
        { description: null, address: "" },
        async () => {},
        agent.abort.signal,
      ),
      /was removed/,
    );
  });

  it("allows 8 sessions of a node in 8 seconds", async () => {
    await start();
    const agents: Agent[] = [];
    for (let count = 0; count < 9; count += 1) agents.push(await connect("node1"));
    assert.equal(agents[8]?.sessions.length, 0);
    assert.equal(agents[7]?.error, undefined, "the last good one goes on");
    const request = { description: null, address: "" };
    const { signal } = new AbortController();
    await assert.rejects(
      dispatcher.session("node1", request, async () => {}, signal),
      (error) => isClusterError(error, "RESOURCE_EXHAUSTED"),
    );
    assert.equal((await connect("node2")).error, undefined, "others are free");
    await memory.clock.run(8_000);
    assert.equal((await connect("node1")).error, undefined);
  });

  it("ends all sessions with NOT_LEADER when it loses the leadership", async () => {
    await start();
    const agent = await connect("node1");
    await dispatcher.stop();
    await settle();
    assert.equal((agent.error as { code?: string }).code, "NOT_LEADER");
  });

  describe("the stop order", () => {
    const onNetwork = (id: string, nodeId: string, address: string): TaskInput => ({
      ...aTask({ id, nodeId }),
      networks: [{ networkId: "network1", addresses: [address] }],
    });

    async function shutDown(id: string): Promise<void> {
      await memory.store.update((tx) => {
        const task = tx.get("task", id);
        if (task) tx.update("task", { ...task, desiredState: "SHUTDOWN" });
      });
      await memory.clock.run(20);
    }

    const brief = (message: AssignmentsMessageInput | undefined) =>
      (message?.changes ?? []).map(({ assignment }) =>
        assignment?.task
          ? `task ${assignment.task.id} ${assignment.task.desiredState}`
          : `endpoint ${assignment?.endpoint?.id} ${assignment?.endpoint?.serving}`,
      );

    async function twoNodes(secondAddress?: string): Promise<[Agent, Agent]> {
      memory.seed("network", aNetwork());
      memory.seed(
        "task",
        onNetwork("task1", "node1", "10.0.1.5/24"),
        onNetwork("task2", "node2", "10.0.1.6/24"),
      );
      await start();
      const agents: [Agent, Agent] = [
        await connect("node1"),
        await connect("node2", secondAddress),
      ];
      assert.deepEqual(
        agents.map(({ messages }) => messages[0]?.type),
        ["COMPLETE_SET", "COMPLETE_SET"],
      );
      return agents;
    }

    it("informs all nodes first, and stops the task when all have acknowledged that", async () => {
      const [one, two] = await twoNodes();
      await shutDown("task1");
      assert.deepEqual(brief(one.messages[1]), ["endpoint network1/task1 false"]);
      assert.deepEqual(brief(two.messages[1]), ["endpoint network1/task1 false"]);
      assert.equal(one.messages[1]?.appliesTo, one.messages[0]?.resultsIn);
      dispatcher.acknowledge("node1", one.sessionId, String(one.messages[1]?.resultsIn));
      await memory.clock.run(100);
      assert.equal(one.messages.length, 2);
      dispatcher.acknowledge("node2", two.sessionId, String(two.messages[0]?.resultsIn));
      await memory.clock.run(100);
      assert.equal(one.messages.length, 2, "an old acknowledgement does not count");
      dispatcher.acknowledge("node2", two.sessionId, String(two.messages[1]?.resultsIn));
      await memory.clock.run(20);
      assert.deepEqual(brief(one.messages[2]), ["task task1 SHUTDOWN"]);
    });

    it("asks for an acknowledgement only while a stop waits for it", async () => {
      const agents = await twoNodes();
      await shutDown("task1");
      for (const [at, { sessionId, messages }] of agents.entries()) {
        dispatcher.acknowledge(`node${at + 1}`, sessionId, String(messages[1]?.resultsIn));
      }
      await memory.clock.run(20);
      const needsNoAck = agents.map(({ messages }) =>
        messages.map((message) => message.needsNoAck),
      );
      assert.deepEqual(needsNoAck, [
        [true, false, true],
        [true, false],
      ]);
    });

    it("also applies to a task that the manager rejected", async () => {
      const [one, two] = await twoNodes();
      const rejected = { state: "REJECTED" as const, message: evictedMessage, err: evictedMessage };
      await memory.store.update((tx) => {
        const task = must(tx.get("task", "task1"), "task1");
        tx.update("task", { ...task, status: { ...must(task.status, "its status"), ...rejected } });
      });
      await shutDown("task1");
      await memory.clock.run(100);
      assert.deepEqual(one.messages.slice(1).flatMap(brief), ["endpoint network1/task1 false"]);
      assert.deepEqual(two.messages.slice(1).flatMap(brief), ["endpoint network1/task1 false"]);
      dispatcher.acknowledge("node1", one.sessionId, String(one.messages[1]?.resultsIn));
      dispatcher.acknowledge("node2", two.sessionId, String(two.messages[1]?.resultsIn));
      await memory.clock.run(20);
      assert.deepEqual(brief(one.messages[2]), ["task task1 SHUTDOWN"]);
      const status = must(
        aTask({ status: { state: "SHUTDOWN", message: "stopped" } }).status,
        "it",
      );
      const said = dispatcher.updateTaskStatus("node1", one.sessionId, [
        { taskId: "task1", status },
      ]);
      await memory.clock.run(100);
      await said;
      assert.equal(two.messages[2]?.changes?.[0]?.action, "ASSIGNMENT_REMOVE");
    });

    it("continues to wait for a node without other changes", async () => {
      const [one, two] = await twoNodes();
      await shutDown("task1");
      dispatcher.acknowledge("node1", one.sessionId, String(one.messages[1]?.resultsIn));
      await memory.store.update((tx) => {
        const task = tx.get("task", "task2"); // node2 does not receive the status of its own task
        if (task)
          tx.update("task", {
            ...task,
            status: { ...must(task.status, "its status"), message: "well" },
          });
      });
      await memory.clock.run(100);
      assert.deepEqual([one.messages.length, two.messages.length], [2, 2]);
    });

    it("is given up after 10 s", async () => {
      const [one] = await twoNodes();
      await shutDown("task1");
      await memory.clock.run(9_900);
      assert.equal(one.messages.length, 2);
      await memory.clock.run(200);
      assert.deepEqual(brief(one.messages[2]), ["task task1 SHUTDOWN"]);
    });

    it("waits for a node with a broken session until it has applied its next complete set", async () => {
      const [one, two] = await twoNodes();
      await shutDown("task1");
      dispatcher.acknowledge("node1", one.sessionId, String(one.messages[1]?.resultsIn));
      two.abort.abort();
      await memory.clock.run(1_000);
      assert.equal(one.messages.length, 2);
      const again = await connect("node2");
      await memory.clock.run(100);
      assert.equal(one.messages.length, 2);
      dispatcher.acknowledge("node2", again.sessionId, String(again.messages[0]?.resultsIn));
      await memory.clock.run(20);
      assert.deepEqual(brief(one.messages[2]), ["task task1 SHUTDOWN"]);
    });

    it("does not wait for a node that is down", async () => {
      const [one] = await twoNodes();
      await shutDown("task1");
      dispatcher.acknowledge("node1", one.sessionId, String(one.messages[1]?.resultsIn));
      await memory.store.update((tx) => {
        const node = tx.get("node", "node2");
        if (node)
          tx.update("node", {
            ...node,
            status: { ...must(node.status, "its status"), state: "DOWN" },
          });
      });
      await memory.clock.run(20);
      assert.deepEqual(brief(one.messages[2]), ["task task1 SHUTDOWN"]);
    });

    /** Lets the first node work for so long, and says whether it was told to stop its task. */
    async function stopsWithin(agent: Agent, seconds: number): Promise<boolean> {
      for (let second = 0; second < seconds; second += 1) {
        dispatcher.heartbeat("node1", agent.sessionId);
        dispatcher.acknowledge("node1", agent.sessionId, String(agent.messages.at(-1)?.resultsIn));
        await memory.clock.run(1_000);
      }
      return agent.messages.flatMap(brief).includes("task task1 SHUTDOWN");
    }

    const forwardedNodes = () => memory.store.view().get("task", "task1")?.forwarding?.nodeIds;

    /** Stops the first node's task while the second node's daemon has been away for so long. */
    async function stopUnheard(awaySeconds: number): Promise<Agent> {
      kind = "answering";
      memory.seed("service", aService());
      // A response at the first node's address would not count for the second.
      const [one] = await twoNodes("10.77.0.2");
      await stopsWithin(one, awaySeconds);
      await shutDown("task1");
      return one;
    }

    for (const [awaySeconds, waitSeconds] of [
      [1, 11],
      [20, 1],
    ] as const) {
      it(`forwards for a host whose daemon has been away for ${awaySeconds} s, until 10 s after its return`, async () => {
        const one = await stopUnheard(awaySeconds);
        assert.equal(await stopsWithin(one, waitSeconds), true);
        await stopsWithin(one, 100);
        assert.deepEqual(forwardedNodes(), ["node2"]);
        dispatcher.acknowledge("node2", (await connect("node2")).sessionId, "1");
        await stopsWithin(one, 9);
        assert.deepEqual(forwardedNodes(), ["node2"]);
        await stopsWithin(one, 2);
        assert.equal(forwardedNodes(), undefined);
      });
    }

    const endings: Record<string, () => unknown> = {
      "the host has died": () => {
        kind = "silent";
      },
      "the node is removed": () => memory.store.update((tx) => tx.remove("node", "node2")),
      "a task gets no address": () =>
        memory.store.update((tx) =>
          tx.create("task", aTask({ id: "new", status: { state: "NEW", err: "no address" } })),
        ),
    };
    for (const [name, end] of Object.entries(endings)) {
      it(`forwards no longer when ${name}`, async () => {
        const one = await stopUnheard(20);
        await stopsWithin(one, 1);
        assert.deepEqual(forwardedNodes(), ["node2"]);
        await end();
        await stopsWithin(one, 20);
        assert.equal(forwardedNodes(), undefined);
      });
    }

    it("goes on forwarding after a change of leader", async () => {
      const ended = { status: { state: "SHUTDOWN" }, desiredState: "SHUTDOWN" } as const;
      memory.seed(
        "task",
        {
          ...onNetwork("task1", "node1", "10.0.1.5/24"),
          ...ended,
          forwarding: { nodeIds: ["node2"] },
        },
        onNetwork("task2", "node2", "10.0.1.6/24"),
      );
      await start();
      assert.deepEqual(forwardedNodes(), ["node2"]);
    });

    it("forwards for the other nodes when the first returns after the leader was cut off", async () => {
      memory.seed("service", aService());
      await twoNodes();
      await memory.clock.run(30_000);
      const one = await connect("node1");
      await shutDown("task1");
      assert.equal(await stopsWithin(one, 1), true);
      assert.deepEqual(forwardedNodes(), ["node2"]);
    });

    it("continues after a change of leader", async () => {
      memory.seed("network", aNetwork());
      memory.seed("task", {
        ...onNetwork("task1", "node1", "10.0.1.5/24"),
        desiredState: "SHUTDOWN",
      });
      await start();
      const [one, two] = [await connect("node1"), await connect("node2")];
      const told = () =>
        one.messages.flatMap(brief).filter((text) => text.startsWith("task task1 "));
      dispatcher.acknowledge("node1", one.sessionId, "1");
      await memory.clock.run(100);
      assert.deepEqual(told(), ["task task1 RUNNING"]);
      dispatcher.acknowledge("node2", two.sessionId, "1");
      await memory.clock.run(20);
      assert.deepEqual(told(), ["task task1 RUNNING", "task task1 SHUTDOWN"]);
    });

    it("does not delay a task without networks", async () => {
      memory.seed("task", aTask());
      await start();
      const agent = await connect("node1");
      await shutDown("task1");
      assert.deepEqual(brief(agent.messages[1]), ["task task1 SHUTDOWN"]);
    });
  });
});
