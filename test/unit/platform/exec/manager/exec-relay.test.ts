import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import type { ExecCommand, ExecCommandInput } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { ExecOutput } from "../../../../../src/gen/skep/ExecOutput.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import { Handoff } from "../../../../../src/manager/logs/handoff.ts";
import { ExecRelay } from "../../../../../src/platform/exec/manager/exec-relay.ts";
import { mayHaveStarted } from "../../../../../src/platform/exec/model/task-exec.ts";
import { messageCodec } from "../../../../../src/rpc/load-proto.ts";
import { aNode, aTask } from "../../../../support/fakes/builders.ts";
import { settle } from "../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../../support/seeded-random.ts";

const codec = messageCodec<ExecCommandInput, ExecCommand>("ExecCommand");

function started(task = aTask({ status: { state: "RUNNING" } }), host?: Node) {
  const memory = createMemoryStore();
  memory.seed("task", task);
  if (host) memory.seed("node", host);
  const relay = new ExecRelay({ ...memory, random: seededRandom(1) }, () => {});
  const [caller, node] = [new AbortController(), new AbortController()];
  const sink = { write: async () => {} };
  const run = () => relay.run(codec.decode(codec.encode({ taskId: task.id })), sink, caller.signal);
  const ran = run();
  const [execId = ""] = relay.offersFor("node1").execIds ?? [];
  const take = (nodeId: string) => relay.take(nodeId, execId, sink, node.signal);
  const publish = async (nodeId: string) => {
    const outputs = new Handoff<ExecOutput>();
    await outputs.push({ execId, pid: 1, error: "", stdout: Buffer.of(), stderr: Buffer.of() });
    await relay.output(nodeId, outputs);
  };
  return { relay, clock: memory.clock, caller, node, run, ran, take, publish };
}

describe("the relay of commands in tasks", () => {
  it("hands a command to the task's node only, and only once", async () => {
    const { relay, take, publish } = started();
    assert.deepEqual(relay.offersFor("node2"), {});
    await assert.rejects(take("node2"), /another caller/);
    await assert.rejects(publish("node2"), /another caller/);
    void take("node1");
    assert.deepEqual(relay.offersFor("node1"), {});
    await assert.rejects(take("node1"), /another caller/);
  });

  it("lets a node read the image of its debug session, and only while that lasts", async () => {
    const memory = createMemoryStore();
    const task = aTask({ status: { state: "RUNNING" } });
    memory.seed("task", task);
    memory.seed("node", aNode({ id: "node1" }));
    const relay = new ExecRelay({ ...memory, random: seededRandom(1) }, () => {});
    const command = codec.decode(codec.encode({ taskId: task.id, debug: { image: "a" } }));
    const caller = new AbortController();
    const ran = relay.run(command, { write: async () => {} }, caller.signal);
    assert.ok(relay.debugsWith("node1", "a"));
    assert.ok(!relay.debugsWith("node2", "a") && !relay.debugsWith("node1", "b"));
    caller.abort();
    await ran;
    assert.ok(!relay.debugsWith("node1", "a"));
  });

  it("ends both streams of the node when the caller leaves", async () => {
    const { caller, ran, take, publish } = started();
    const streams = [take("node1"), publish("node1")];
    await settle();
    caller.abort();
    await assert.doesNotReject(Promise.all([ran, ...streams]));
  });

  it("tells the caller of a lost node", async () => {
    const { node, ran, take } = started();
    void take("node1");
    node.abort();
    await assert.rejects(ran, /connection to node node1 was lost/);
  });

  it("tells the caller of a new leader", async () => {
    const { relay, ran } = started();
    relay.stop();
    await assert.rejects(ran, /leader changed/);
  });

  for (const isTaken of [true, false]) {
    it(`says at an election that a command ${isTaken ? "may have" : "has not"} started`, async () => {
      const { relay, ran, take } = started();
      if (isTaken) void take("node1");
      relay.stop();
      assert.equal(await ran.catch(mayHaveStarted), isTaken);
    });
  }

  it("withdraws a command that the node does not take", async () => {
    const { relay, clock, ran } = started();
    await Promise.all([assert.rejects(ran, /node1 does not answer/), clock.advance(15_000)]);
    assert.deepEqual(relay.offersFor("node1"), {});
  });

  it("refuses a command for a node that is down at once", async () => {
    const { ran } = started(undefined, aNode({ status: { state: "DOWN", hostAnswers: true } }));
    await assert.rejects(ran, /is down, so nothing can be run/);
  });

  it("refuses more than 256 commands at a time", async () => {
    const { run, caller } = started();
    setMaxListeners(256, caller.signal);
    for (let count = 1; count < 256; count += 1) void run();
    await assert.rejects(run(), /256 commands/);
  });

  it("refuses tasks that have ended, and standalone containers", async () => {
    await assert.rejects(started(aTask({ status: { state: "FAILED" } })).ran, /state is failed/);
    await assert.rejects(started(aTask({ serviceId: "" })).ran, /standalone container/);
  });
});
