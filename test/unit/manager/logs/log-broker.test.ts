import assert from "node:assert/strict";
import type { LogMessage } from "../../../../src/gen/skep/LogMessage.ts";
import type { PublishLogsMessage } from "../../../../src/gen/skep/PublishLogsMessage.ts";
import type {
  SubscribeLogsRequest,
  SubscribeLogsRequestInput,
} from "../../../../src/gen/skep/SubscribeLogsRequest.ts";
import type { SubscriptionMessageInput } from "../../../../src/gen/skep/SubscriptionMessage.ts";
import { Handoff } from "../../../../src/manager/logs/handoff.ts";
import { LogBroker } from "../../../../src/manager/logs/log-broker.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { messageCodec } from "../../../../src/rpc/load-proto.ts";
import { aNode, aTask } from "../../../support/fakes/builders.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore, type MemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const codec = messageCodec<SubscribeLogsRequestInput, SubscribeLogsRequest>("SubscribeLogsRequest");
const request = (follow: boolean, more: SubscribeLogsRequestInput["options"]) =>
  codec.decode(
    codec.encode({
      selector: { serviceIds: ["service1"] },
      options: { follow, tail: -1, ...more },
    }),
  );
const line = (nodeId: string, text: string): LogMessage => ({
  context: { serviceId: "service1", nodeId, taskId: "task1" },
  timestamp: null,
  stream: "STDOUT",
  data: Buffer.from(text),
});

describe("the log broker", () => {
  let memory: MemoryStore;
  let broker: LogBroker;
  let aborts: AbortController[];

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("node", ...["node1", "node2", "node3"].map((id) => aNode({ id })));
    memory.seed("task", aTask(), aTask({ id: "task2", nodeId: "node2" }));
    broker = new LogBroker({ store: memory.store, clock: memory.clock, random: seededRandom(3) });
    aborts = [];
  });
  afterEach(() => {
    broker.stop();
    for (const abort of aborts) abort.abort();
  });

  function listen(nodeId: string): { told: SubscriptionMessageInput[]; abort: AbortController } {
    const told: SubscriptionMessageInput[] = [];
    const abort = new AbortController();
    aborts.push(abort);
    void broker.listen(nodeId, async (message) => void told.push(message), abort.signal);
    return { told, abort };
  }

  function subscribe(
    follow: boolean,
    isReading: () => Promise<void> = async () => {},
    more: SubscribeLogsRequestInput["options"] = {},
  ) {
    const lines: string[] = [];
    const abort = new AbortController();
    aborts.push(abort);
    const result: { end?: unknown } = {};
    void broker
      .subscribe(
        request(follow, more),
        async (messages) => {
          await isReading();
          lines.push(...messages.map(({ data, warning }) => warning ?? data.toString()));
        },
        abort.signal,
      )
      .then(
        () => {
          result.end = "ended";
        },
        (error: unknown) => {
          result.end = error;
        },
      );
    return { lines, abort, result };
  }

  async function* messages(
    id: string | undefined,
    nodeId: string,
    ...texts: string[]
  ): AsyncGenerator<PublishLogsMessage> {
    yield {
      subscriptionId: id ?? "",
      messages: texts.map((text) => line(nodeId, text)),
      close: false,
    };
    yield { subscriptionId: id ?? "", messages: [], close: true };
  }

  it("merges the logs of all nodes, and ends when all have finished", async () => {
    const [one, two] = [listen("node1"), listen("node2")];
    const reader = subscribe(false);
    await settle();
    await broker.publish("node1", messages(one.told[0]?.id, "node1", "a", "b"));
    assert.equal(reader.result.end, undefined);
    await broker.publish("node2", messages(two.told[0]?.id, "node2", "c"));
    await settle();
    assert.deepEqual(reader.lines, ["a", "b", "c"]);
    assert.equal(reader.result.end, "ended");
    assert.equal(one.told[1]?.close, true);
  });

  it("names missing nodes after the logs of the others", async () => {
    const one = listen("node1");
    const reader = subscribe(false);
    await settle();
    await broker.publish("node1", messages(one.told[0]?.id, "node1", "a"));
    await settle();
    assert.deepEqual(reader.lines, ["a"]);
    assert.match(
      String(reader.result.end),
      /warning: incomplete log stream. some logs could not be retrieved for the following reasons: node node2 is not available/,
    );
  });

  it("misses nothing of a node that was removed", async () => {
    await memory.store.update((tx) => tx.remove("node", "node2"));
    const one = listen("node1");
    const reader = subscribe(false);
    await settle();
    await broker.publish("node1", messages(one.told[0]?.id, "node1", "a"));
    await settle();
    assert.deepEqual([reader.lines, reader.result.end], [["a"], "ended"]);
  });

  it("waits for a node that says that it is still searching", async () => {
    const [one, two] = [listen("node1"), listen("node2")];
    const reader = subscribe(false, undefined, { pattern: "a" });
    await settle();
    await broker.publish("node2", messages(two.told[0]?.id, "node2"));
    async function* slowly(subscriptionId = ""): AsyncGenerator<PublishLogsMessage> {
      for (let count = 0; count < 30; count += 1) {
        await memory.clock.run(2_000);
        yield { subscriptionId, messages: [], close: false };
      }
      yield* messages(subscriptionId, "node1", "a");
    }
    await broker.publish("node1", slowly(one.told[0]?.id));
    await settle();
    assert.deepEqual([reader.lines, reader.result.end], [["a"], "ended"]);
  });

  it("tells a reader who follows a search of lost nodes at once", async () => {
    const [, two] = [listen("node1"), listen("node2")];
    const reader = subscribe(true, undefined, { pattern: "a" });
    two.abort.abort();
    await settle();
    assert.match(reader.lines.join(), /node2 is not available/);
    assert.equal(reader.result.end, undefined);
  });

  it("stops following at until", async () => {
    const [one, two] = [listen("node1"), listen("node2")];
    const reader = subscribe(true, undefined, { until: toTimestamp(memory.clock.now() + 90_000) });
    await memory.clock.run(89_000);
    await broker.publish("node1", messages(one.told[0]?.id, "node1"));
    await broker.publish("node2", messages(two.told[0]?.id, "node2"));
    assert.equal(reader.result.end, undefined);
    await memory.clock.run(1_001);
    assert.equal(reader.result.end, "ended");
  });

  it("treats a node as missing when it disconnects or sends nothing", async () => {
    const [one] = [listen("node1"), listen("node2")];
    const reader = subscribe(false);
    await settle();
    one.abort.abort();
    await memory.clock.run(10_001);
    assert.match(
      String(reader.result.end),
      /node node1 is not available.*, node node2 is not available/,
    );
  });

  it("waits for a reader that pauses", async () => {
    const [one, two] = [listen("node1"), listen("node2")];
    const { promise: pause, resolve: readOn } = Promise.withResolvers<void>();
    const reader = subscribe(false, () => pause);
    await settle();
    const published = broker.publish("node1", messages(one.told[0]?.id, "node1", "a"));
    await memory.clock.run(60_000);
    assert.equal(reader.result.end, undefined);
    readOn();
    await published;
    await memory.clock.run(9_000);
    await broker.publish("node2", messages(two.told[0]?.id, "node2", "b"));
    await settle();
    assert.deepEqual(reader.lines, ["a", "b"]);
    assert.equal(reader.result.end, "ended");
    assert.equal(memory.clock.pending, 0);
  });

  it("adds the nodes of new tasks with `--follow`", async () => {
    const [one, three] = [listen("node1"), listen("node3")];
    const reader = subscribe(true);
    await settle();
    await broker.publish("node1", messages(one.told[0]?.id, "node1", "a"));
    memory.seed("task", aTask({ id: "task3", nodeId: "node3" }));
    await settle();
    await broker.publish("node3", messages(three.told[0]?.id, "node3", "z"));
    const two = listen("node2"); // it was disconnected and returns
    await settle();
    assert.equal(two.told.length, 1);
    assert.deepEqual(reader.lines, ["a", "z"]);
    assert.equal(reader.result.end, undefined);
    reader.abort.abort();
    await settle();
    assert.equal(reader.result.end, "ended");
    await assert.rejects(
      broker.publish("node1", messages(one.told[0]?.id, "node1", "late")),
      /has ended/,
    );
  });

  it("asks a node again when it reconnects with `--follow`", async () => {
    const one = listen("node1");
    listen("node2");
    const reader = subscribe(true);
    await settle();
    let breakOff = (): void => {};
    const broken = new Promise<void>((_resolve, reject) => {
      breakOff = () => reject(new Error("connection lost"));
    });
    const old = broker.publish(
      "node1",
      (async function* () {
        yield {
          subscriptionId: one.told[0]?.id ?? "",
          messages: [line("node1", "a")],
          close: false,
        };
        await broken;
      })(),
    );
    await settle();
    const again = listen("node1");
    await settle();
    assert.equal(again.told.length, 1);
    breakOff();
    await assert.rejects(old, /connection lost/);
    await broker.publish("node1", messages(again.told[0]?.id, "node1", "b"));
    assert.deepEqual(reader.lines, ["a", "b"]);
    memory.seed("task", aTask({ id: "task3" })); // a node that counts as missing would not receive this
    await settle();
    assert.equal(again.told.length, 2);
  });

  it("accepts a node's own logs only", async () => {
    const one = listen("node1");
    listen("node2");
    const reader = subscribe(false);
    await settle();
    await broker.publish("node1", messages(one.told[0]?.id, "node2", "forged"));
    assert.deepEqual(reader.lines, []);
  });

  it("makes a fast writer wait for the reader", async () => {
    const handoff = new Handoff<number>();
    let written = 0;
    const writer = (async () => {
      for (let item = 1; item <= 40; item += 1) {
        await handoff.push(item);
        written = item;
      }
      handoff.close();
    })();
    await settle();
    assert.equal(written, 16);
    const read: number[] = [];
    for await (const item of handoff) read.push(item);
    await writer;
    assert.equal(read.length, 40);
    await assert.rejects(handoff.push(1), /the reader has stopped/);
  });
});
