import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { AssignmentsMessageInput } from "../../../../src/gen/skep/AssignmentsMessage.ts";
import { AssignmentFeed } from "../../../../src/manager/dispatcher/assignment-feed.ts";
import { aNetwork, aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const traefik = { "traefik.enable": "true" };

interface Given {
  readonly labels?: Record<string, string>;
  /** The seconds after the leader's start at which the task is told to stop, and at which the other node connects. */
  readonly stopS: number;
  readonly connectsS?: readonly number[];
  readonly role?: "MANAGER" | "WORKER";
}

describe("the stop of a task behind Traefik", () => {
  const cases: { name: string; given: Given; want: number }[] = [
    { name: "waits until the leader is 10 s old", given: { stopS: 2 }, want: 10 },
    { name: "does not wait later", given: { stopS: 12 }, want: 12 },
    { name: "waits after a manager's return", given: { connectsS: [20], stopS: 21 }, want: 30 },
    {
      name: "does not wait after a worker's return",
      given: { connectsS: [20], stopS: 21, role: "WORKER" },
      want: 21,
    },
    {
      name: "is not put off by further returns",
      given: { connectsS: [20, 25, 29], stopS: 21 },
      want: 30,
    },
    { name: "does not wait without the labels", given: { labels: {}, stopS: 2 }, want: 2 },
    {
      name: "does not wait if the stop delay is set",
      given: { labels: { ...traefik, "skep.stop-delay": "3s" }, stopS: 2 },
      want: 2,
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, async () => assert.equal(await secondOfStop(given), want));
  }
});

/** The second in which the task's node hears of the stop, if all nodes acknowledge each message immediately. */
async function secondOfStop(given: Given): Promise<number | undefined> {
  const { labels = traefik, stopS, connectsS = [], role = "MANAGER" } = given;
  const memory = createMemoryStore();
  const { store, clock } = memory;
  memory.seed("node", aNode(), aNode({ id: "node2", role }));
  memory.seed("network", aNetwork());
  memory.seed(
    "service",
    aService({ spec: aServiceSpec({ annotations: { name: "web", labels } }) }),
  );
  memory.seed("task", aTask({ networks: [{ networkId: "network1", addresses: ["10.0.1.5/24"] }] }));
  const feed = new AssignmentFeed({ store, clock, log: silentLogger });
  const ended = new AbortController();
  let stoppedS: number | undefined;
  const connect = (nodeId: string) => {
    const receive = async ({ changes = [], resultsIn = "" }: AssignmentsMessageInput) => {
      if (changes.some(({ assignment }) => assignment?.task?.desiredState === "SHUTDOWN"))
        stoppedS ??= Math.floor(clock.monotonic() / 1000);
      feed.acknowledge(nodeId, resultsIn);
    };
    void feed.run(nodeId, receive, ended.signal);
  };
  await feed.start();
  for (const nodeId of ["node1", "node2"]) connect(nodeId);
  for (const second of connectsS) clock.setTimer(second * 1000, () => connect("node2"));
  await clock.run(stopS * 1000);
  await store.update((tx) => {
    tx.update("task", { ...must(tx.get("task", "task1"), "the task"), desiredState: "SHUTDOWN" });
  });
  await clock.run(60_000);
  ended.abort();
  feed.stop();
  return stoppedS;
}
