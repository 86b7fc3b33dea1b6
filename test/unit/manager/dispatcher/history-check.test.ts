import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import type { NodeHistory } from "../../../../src/gen/skep/NodeHistory.ts";
import { acceptStateMethods } from "../../../../src/manager/control/accept-state.ts";
import { Dispatcher } from "../../../../src/manager/dispatcher/dispatcher.ts";
import {
  lacksHistory,
  withCheckedHistory,
} from "../../../../src/manager/dispatcher/history-check.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { table } from "../../../support/tables.ts";

const shared = (checkpoint: number): NodeHistory => ({ checkpoint, state: "HISTORY_SHARED" });
const ahead = (checkpoint: number): NodeHistory => ({ checkpoint, state: "HISTORY_AHEAD" });
const accepted = (checkpoint: number): NodeHistory => ({ checkpoint, state: "HISTORY_ACCEPTED" });

table(
  "the check of history at Raft index 100",
  ({ history = null, seen }: { history?: NodeHistory | null; seen: number }): unknown => {
    const node = aNode({ history });
    return lacksHistory(node, seen, 100) ? "refused" : withCheckedHistory(node, seen, 100).history;
  },
  {
    "passes the recorded checkpoint": [{ history: shared(7), seen: 7 }, shared(7)],
    "passes a node that went back itself": [{ history: shared(7), seen: 3 }, shared(7)],
    "refuses a later one, however long the log is": [{ history: shared(7), seen: 8 }, "refused"],
    "releases a node that has gone back too": [{ history: ahead(7), seen: 7 }, shared(7)],
    "takes a later one over once it is accepted": [{ history: accepted(7), seen: 9 }, accepted(9)],
    "begins a record at the index": [{ seen: 0 }, shared(100)],
    "has the node keep its data if the record is lost": [{ seen: 50 }, accepted(100)],
    "refuses without a record if the log is too short": [{ seen: 101 }, "refused"],
  },
);

describe("a leader whose state has checkpoint 7", () => {
  async function start() {
    const memory = createMemoryStore();
    memory.seed("cluster", aCluster());
    memory.seed(
      "node",
      ...["node1", "node2", "node3"].map((id) => aNode({ id, history: shared(7) })),
    );
    const deps = { ...memory, random: seededRandom(1), readBarrier: async () => {} };
    const dispatcher = new Dispatcher({ ...deps, nodeId: "m", peers: () => [], log: silentLogger });
    await dispatcher.start();
    const open = (nodeId: string, checkpoint: number) =>
      new Promise<string>((resolve, reject) => {
        const request = { description: aNode().description, address: "10.77.0.1", checkpoint };
        const write = async ({ sessionId = "" }) => resolve(sessionId);
        dispatcher.session(nodeId, request, write, new AbortController().signal).catch(reject);
      });
    const node = (id: string) => memory.store.view().get("node", id);
    return { ...memory, ...acceptStateMethods(deps), dispatcher, open, node };
  }

  it("does not take a node that is ahead for down, until its state is accepted", async () => {
    const { open, clock, node, acceptState } = await start();
    await assert.rejects(open("node1", 8), /has seen a newer state/);
    await clock.run(120_000);
    assert.deepEqual([node("node1")?.status?.state, node("node1")?.history], ["UNKNOWN", ahead(7)]);
    await acceptState({});
    await clock.run(120_000);
    assert.equal(node("node1")?.status?.state, "DOWN");
  });

  it("accepts once for the nodes that are away, and not for connected ones", async () => {
    const { open, node, acceptState, dispatcher } = await start();
    assert.deepEqual(await acceptState({}), { hostnames: [] });
    await assert.rejects(open("node1", 8));
    await open("node2", 7);
    await acceptState({});
    assert.deepEqual(node("node2")?.history, shared(7));
    const { checkpoint } = await dispatcher.checkpoint("node3", await open("node3", 20));
    assert.deepEqual([checkpoint, node("node3")?.history], [21, shared(21)]);
    await assert.rejects(open("node3", 22), /has seen a newer state/);
  });

  it("raises no alarm for a checkpoint that it has yet to apply", async () => {
    const { open, node, proposer, dispatcher } = await start();
    const sessionId = await open("node1", 7);
    proposer.hold();
    const calls = [dispatcher.checkpoint("node1", sessionId), open("node1", 8)];
    await settle();
    proposer.release();
    await Promise.all(calls);
    assert.deepEqual(node("node1")?.history, shared(8));
  });

  it("tells a node that it does not know, and rejects an impossible checkpoint", async () => {
    const { open } = await start();
    await assert.rejects(open("later", 8), /from before this node joined/);
    await assert.rejects(open("node1", 2 ** 53 - 1), /impossible checkpoint/);
  });
});
