import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { Dispatcher } from "../../../../src/manager/dispatcher/dispatcher.ts";
import { aCluster, aNode, aTask } from "../../../support/fakes/builders.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { inOrder, success } from "../../../support/fakes/faults.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

async function start() {
  const memory = createMemoryStore();
  memory.seed("cluster", aCluster());
  memory.seed("node", aNode());
  memory.seed("task", aTask({ status: { state: "STARTING" } }));
  const dispatcher = new Dispatcher({
    ...memory,
    nodeId: "manager1",
    peers: () => [],
    random: seededRandom(1),
    log: silentLogger,
  });
  await dispatcher.start();
  const openSession = () =>
    new Promise<string>((resolve, reject) => {
      const request = { description: aNode().description, address: "10.77.0.1" };
      const write = async ({ sessionId = "" }) => resolve(sessionId);
      dispatcher.session("node1", request, write, new AbortController().signal).catch(reject);
    });
  return { ...memory, dispatcher, openSession };
}

inOrder("a new session", ["write", success], async (steps) => {
  const { proposer, openSession } = await start();
  steps.patch("write", proposer, "propose");
  await openSession();
});

const status = must(aTask().status, "a status");
const { description } = aNode({ description: { hostname: "renamed" } });
const calls: Record<string, (dispatcher: Dispatcher, sessionId: string) => Promise<void>> = {
  "the status of a task": (dispatcher, id) =>
    dispatcher.updateTaskStatus("node1", id, [{ taskId: "task1", status }]),
  "a node's description": (dispatcher, id) =>
    dispatcher.updateDescription("node1", id, description),
  "a checkpoint": async (dispatcher, id) => void (await dispatcher.checkpoint("node1", id)),
  "a node's departure": (dispatcher, id) => dispatcher.handleNodeLeave("node1", id),
};
for (const [name, call] of Object.entries(calls)) {
  inOrder(`the acknowledgement of ${name}`, ["write", success], async (steps) => {
    const { proposer, clock, dispatcher, openSession } = await start();
    const sessionId = await openSession();
    steps.patch("write", proposer, "propose");
    const called = call(dispatcher, sessionId);
    clock.advance(0);
    await called;
  });
}

it("a status is not acknowledged by the write of an earlier one", async () => {
  const { proposer, clock, dispatcher, openSession } = await start();
  const sessionId = await openSession();
  const acknowledged: string[] = [];
  proposer.hold();
  for (const state of ["RUNNING", "FAILED"] as const) {
    const updates = [{ taskId: "task1", status: { ...status, state } }];
    dispatcher.updateTaskStatus("node1", sessionId, updates).then(
      () => acknowledged.push(state),
      () => {},
    );
    await clock.run(100);
  }
  proposer.release(1);
  await settle();
  await dispatcher.stop();
  await settle();
  assert.deepEqual(acknowledged, ["RUNNING"]);
});
