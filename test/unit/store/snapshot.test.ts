import assert from "node:assert/strict";
import { tableNames } from "../../../src/store/objects.ts";
import type { Store } from "../../../src/store/store.ts";
import { aCluster, aNetwork, aNode, aService, aTask } from "../../support/fakes/builders.ts";
import { createBareStore } from "../../support/fakes/memory-proposer.ts";

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) {
    assert.ok(chunk.length <= 1024 * 1024);
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}

async function* cut(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function contents(store: Store): object {
  const view = store.view();
  return Object.fromEntries(
    tableNames.map((table) => [table, Array.from(view.all(table), (object) => object)]),
  );
}

function filled(): ReturnType<typeof createBareStore> {
  const made = createBareStore();
  made.seed("cluster", aCluster());
  made.seed("node", aNode());
  made.seed("network", aNetwork());
  made.seed("service", aService());
  made.seed("secret", {
    id: "x1",
    spec: { annotations: { name: "x" }, data: Buffer.from([0, 255]) },
  });
  made.seed("config", {
    id: "c1",
    spec: { annotations: { name: "c" }, data: Buffer.alloc(1_000_000, 7) },
  });
  made.seed("task", ...Array.from({ length: 2000 }, (_, index) => aTask({ id: `t${index}` })));
  return made;
}

describe("a snapshot of the store", () => {
  for (const size of [7919, 1_000_000, 50_000_000]) {
    it(`restores the state regardless of how it is split into chunks (${size})`, async () => {
      const { store } = filled();
      const bytes = await collect(store.stateMachine.snapshot());
      const other = createBareStore().store;
      await other.stateMachine.restore(cut(bytes, size));
      assert.deepEqual(contents(other), contents(store));
      assert.equal(other.view().index, store.view().index);
      assert.equal(other.view().byName("service", "web")?.id, "service1");
      assert.equal(other.view().tasksOfNode("node1").length, 2000);
      assert.ok(Object.isFrozen(other.view().get("task", "t1")?.spec));
    });
  }

  it("contains the state at the time of the call", async () => {
    const { store } = filled();
    const before = contents(store);
    const chunks = store.stateMachine.snapshot();
    await store.update((tx) => {
      tx.remove("task", "t1999");
      tx.create("node", aNode({ id: "node2" }));
    });
    const bytes = await collect(chunks);
    const other = createBareStore().store;
    await other.stateMachine.restore(cut(bytes, 65536));
    assert.deepEqual(contents(other), before);
  });

  it("resets the listeners and then sends them every object, with pauses", async () => {
    const { store } = filled();
    const bytes = await collect(store.stateMachine.snapshot());
    const other = createBareStore().store;
    const heard: string[] = [];
    other.onReset(() => heard.push("reset"));
    const told: string[] = [];
    const seen: number[] = [];
    other.subscribe((events) => {
      seen.push(other.view().count("task"));
      heard.push(`${events.length}`);
      for (const { table, kind, object } of events) told.push(`${kind} ${table} ${object.id}`);
      setImmediate(() => heard.push("another's turn"));
    });
    await other.stateMachine.restore(cut(bytes, 65536));
    const portions = ["500", "500", "500", "500", "6"].flatMap((size) => [size, "another's turn"]);
    assert.deepEqual(heard, ["reset", ...portions]);
    assert.deepEqual(seen, [2000, 2000, 2000, 2000, 2000]); // readers see the complete state from the start
    const all = tableNames.flatMap((table) =>
      [...store.view().all(table)].map(({ id }) => `create ${table} ${id}`),
    );
    assert.deepEqual(told, all);
  });

  it("leaves the old state unchanged when it is truncated or damaged", async () => {
    const { store } = filled();
    const bytes = await collect(store.stateMachine.snapshot());
    const damaged = Buffer.from(bytes);
    damaged.fill(255, 40, 200);
    for (const bad of [bytes.subarray(0, -4), Buffer.alloc(0), damaged]) {
      const { store: other, seed } = createBareStore();
      seed("node", aNode());
      await assert.rejects(other.stateMachine.restore(cut(bad, 65536)), { code: "DATA_LOSS" });
      assert.equal(other.view().count("node"), 1);
    }
  });
});
