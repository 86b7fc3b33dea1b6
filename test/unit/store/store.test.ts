import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { isClusterError } from "../../../src/base/errors.ts";
import { type StoreEvent, versionOf } from "../../../src/store/objects.ts";
import { aNode, aServiceSpec, aTask } from "../../support/fakes/builders.ts";
import { settle } from "../../support/fakes/fake-clock.ts";
import { createBareStore } from "../../support/fakes/memory-proposer.ts";

const hasCode = (code: string) => (error: unknown) => isClusterError(error) && error.code === code;

describe("the store", () => {
  it("commits the changes of a transaction as one entry, with versions and times", async () => {
    const { store, proposer, clock } = createBareStore();
    await store.update((tx) => {
      tx.create("service", { id: "s1", spec: aServiceSpec() });
      tx.create("task", { id: "t1", serviceId: "s1", slot: 1 });
      assert.equal(tx.byName("service", "WEB")?.id, "s1");
      assert.equal(tx.tasksOfSlot("s1", 1).length, 1);
    });
    assert.equal(proposer.proposals, 1);
    const service = store.view().get("service", "s1");
    assert.ok(service && Object.isFrozen(service.spec?.task?.container));
    assert.equal(versionOf(service), 1);
    assert.deepEqual(service.specVersion, { index: 1 });
    assert.equal(service.meta?.createdAt?.seconds, clock.now() / 1000);
  });

  it("proposes nothing without changes, and returns the result of the function", async () => {
    const { store, proposer } = createBareStore();
    assert.equal(await store.update(() => 7), 7);
    await store.update((tx) => {
      tx.create("node", aNode());
      tx.remove("node", "node1");
    });
    assert.equal(proposer.proposals, 0);
  });

  it("keeps no more of an entry in memory than the bytes of its objects", async () => {
    const { store } = createBareStore();
    const [csr, data] = [Buffer.from("a request"), Buffer.alloc(100_000, 7)];
    await store.update((tx) => {
      tx.create("node", { id: "n1", certificate: { csr } });
      tx.create("config", { id: "c1", spec: { annotations: { name: "large" }, data } });
    });
    const { certificate } = must(store.view().get("node", "n1"), "the node");
    assert.deepEqual(certificate?.csr, csr);
    assert.equal(certificate.csr.buffer.byteLength, csr.length);
    assert.deepEqual(store.view().get("config", "c1")?.spec?.data, data);
  });

  it("rejects invalid changes", async () => {
    const { store, seed } = createBareStore();
    seed("service", { id: "s1", spec: aServiceSpec() });
    const stale = aTask({ id: "t1", meta: { version: { index: 0 } } });
    seed("task", stale);
    const cases: { code: string; change: Parameters<typeof store.update>[0] }[] = [
      { code: "ALREADY_EXISTS", change: (tx) => tx.create("service", { id: "s1" }) },
      {
        code: "ALREADY_EXISTS",
        change: (tx) =>
          tx.create("service", { id: "s2", spec: aServiceSpec({ annotations: { name: "Web" } }) }),
      },
      { code: "INVALID_ARGUMENT", change: (tx) => tx.create("task", {}) },
      { code: "NOT_FOUND", change: (tx) => tx.remove("task", "nobody") },
      { code: "NOT_FOUND", change: (tx) => tx.update("task", aTask({ id: "nobody" })) },
      { code: "OUT_OF_DATE", change: (tx) => tx.update("task", stale) },
    ];
    for (const { code, change } of cases) {
      await assert.rejects(store.update(change), hasCode(code));
    }
  });

  for (const { name, to } of [
    { name: "an earlier state", to: { status: { state: "STARTING" }, desiredState: "SHUTDOWN" } },
    {
      name: "an earlier desired state",
      to: { status: { state: "RUNNING" }, desiredState: "RUNNING" },
    },
  ] as const) {
    it(`proposes no task with ${name}, but applies an entry that has one`, async () => {
      const { store, proposer, seed } = createBareStore();
      seed("task", aTask({ id: "t1", status: { state: "RUNNING" }, desiredState: "SHUTDOWN" }));
      const stored = () => must(store.view().get("task", "t1"), "the task");
      const object = { ...aTask({ id: "t1", ...to }), meta: stored().meta };
      await assert.rejects(
        store.update((tx) => tx.update("task", object)),
        /task t1 cannot go from RUNNING \(desired SHUTDOWN\)/,
      );
      assert.equal(proposer.proposals, 0);
      // A transaction writes the same entry for a task that it removes and creates again.
      await store.update((tx) => {
        tx.remove("task", "t1");
        tx.create("task", object);
      });
      assert.deepEqual(
        [stored().status?.state, stored().desiredState],
        [to.status.state, to.desiredState],
      );
    });
  }

  it("proposes an empty entry after a proposal with unknown outcome", async () => {
    const { store, proposer } = createBareStore();
    await store.catchUp();
    assert.equal(proposer.proposals, 0);
    proposer.hold();
    const created = store.update((tx) => tx.create("node", aNode()));
    await settle();
    proposer.expire();
    await assert.rejects(created, hasCode("UNAVAILABLE"));
    const caughtUp = store.catchUp().then(() => store.view().count("node"));
    await settle();
    proposer.release();
    assert.equal(await caughtUp, 1);
    await store.catchUp();
    assert.equal(proposer.proposals, 2);
  });

  it("repeats a change when another entry came first", async () => {
    const { store, seed } = createBareStore();
    seed("task", aTask({ id: "t1", slot: 0 }));
    const raise = () =>
      store.update((tx) => {
        const task = tx.get("task", "t1");
        assert.ok(task);
        tx.update("task", { ...task, slot: task.slot + 1 });
      });
    await Promise.all(Array.from({ length: 20 }, raise));
    assert.equal(store.view().get("task", "t1")?.slot, 20);
  });

  it("gives a name to only one of two objects", async () => {
    const { store } = createBareStore();
    const take = (id: string) =>
      store.update((tx) => tx.create("service", { id, spec: aServiceSpec() }));
    const results = await Promise.allSettled([take("a"), take("b")]);
    assert.deepEqual(
      results.map((result) => result.status),
      ["fulfilled", "rejected"],
    );
    assert.equal(store.view().byName("service", "web")?.id, "a");
  });

  it("passes on the errors of the proposer", async () => {
    const { store, proposer } = createBareStore();
    proposer.refusal = new Error("no quorum");
    await assert.rejects(
      store.update((tx) => tx.create("node", aNode())),
      /no quorum/,
    );
    assert.equal(store.view().count("node"), 0);
  });

  it("splits a batch into entries of 50 objects or 1 MiB", async () => {
    const { store, proposer } = createBareStore();
    const tasks = Array.from({ length: 450 }, (_, index) => aTask({ id: `t${index}` }));
    await store.batch(tasks.map((task) => (tx) => tx.create("task", task)));
    assert.equal(proposer.proposals, 9);
    assert.equal(store.view().tasksOfService("service1").length, 450);
    const data = Buffer.alloc(400_000);
    await store.batch(
      [1, 2, 3, 4].map(
        (id) => (tx) =>
          tx.create("config", { id: `c${id}`, spec: { annotations: { name: `c${id}` }, data } }),
      ),
    );
    assert.equal(proposer.proposals, 11);
  });

  it("sends listeners each event with the previous object", async () => {
    const { store, seed } = createBareStore();
    seed("node", aNode());
    const heard: StoreEvent[] = [];
    const stop = store.subscribe((events) => heard.push(...events));
    await store.update((tx) => {
      const node = tx.get("node", "node1");
      assert.ok(node);
      tx.update("node", { ...node, role: "MANAGER" });
    });
    await store.update((tx) => tx.remove("node", "node1"));
    stop();
    await store.update((tx) => tx.create("node", aNode()));
    assert.deepEqual(
      heard.map(({ kind, object, previous }) => [kind, object.id, previous !== undefined]),
      [
        ["update", "node1", true],
        ["remove", "node1", true],
      ],
    );
  });

  it("continues when a listener throws", async () => {
    const { store } = createBareStore();
    let heard = 0;
    store.subscribe(() => {
      throw new Error("broken");
    });
    store.subscribe(() => {
      heard += 1;
    });
    await store.update((tx) => tx.create("node", aNode()));
    assert.equal(heard, 1);
  });

  it("lets two objects swap names in one entry", async () => {
    const { store, seed } = createBareStore();
    seed(
      "service",
      { id: "a", spec: aServiceSpec({ annotations: { name: "one" } }) },
      { id: "b", spec: aServiceSpec({ annotations: { name: "two" } }) },
    );
    const names: [string, string][] = [
      ["a", "three"],
      ["b", "one"],
      ["a", "two"],
    ];
    await store.update((tx) => {
      for (const [id, name] of names) {
        const service = tx.get("service", id);
        assert.ok(service);
        tx.update("service", { ...service, spec: aServiceSpec({ annotations: { name } }) });
      }
    });
    assert.equal(store.view().byName("service", "one")?.id, "b");
    assert.equal(store.view().byName("service", "two")?.id, "a");
    assert.equal(store.view().byName("service", "three"), undefined);
  });
});
