import assert from "node:assert/strict";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { TaskSpecInput } from "../../../src/gen/skep/TaskSpec.ts";
import { ReconcileLoop, type Reconciler, restAfter } from "../../../src/store/reconcile-loop.ts";
import { aServiceSpec, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { createBareStore, type MemoryStore } from "../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../support/seeded-random.ts";

/** Keeps as many tasks as the service has replicas. */
function filler(decisions: string[] = [], spec: TaskSpecInput | null = null): Reconciler {
  return {
    name: "filler",
    keysOf: (event) =>
      event.table === "service"
        ? [event.object.id]
        : event.table === "task"
          ? [event.object.serviceId]
          : [],
    allKeys: (view) => Array.from(view.all("service"), (service) => service.id),
    reconcile(view, key, context) {
      decisions.push(key);
      const wanted = view.get("service", key)?.spec?.replicated?.replicas ?? 0;
      const missing = Math.max(0, wanted - view.tasksOfService(key).length);
      return {
        changes: Array.from({ length: missing }, () => (tx) => {
          tx.create("task", { id: context.newId(), serviceId: key, spec });
        }),
      };
    },
  };
}

function startLoop(made: MemoryStore, reconciler: Reconciler): ReconcileLoop {
  const { store, clock } = made;
  const loop = new ReconcileLoop(reconciler, {
    store,
    clock,
    random: seededRandom(1),
    log: silentLogger,
  });
  loop.start();
  return loop;
}

const service = (id: string, replicas: number) => ({
  id,
  spec: aServiceSpec({ annotations: { name: id }, replicated: { replicas } }),
});

describe("the reconcile loop", () => {
  for (const [count, kib] of [
    [40, 900],
    [6, 7_000],
  ] as const) {
    it(`creates ${count} tasks of ${kib} KiB in as many entries as necessary`, async () => {
      const made = createBareStore();
      made.seed("service", service("a", count));
      const spec = aTaskSpec({ container: { image: "x", env: [`A=${"x".repeat(kib * 1024)}`] } });
      const loop = startLoop(made, filler([], spec));
      await made.clock.run(1_000);
      assert.equal(made.store.view().tasksOfService("a").length, count);
      await loop.stop();
    });
  }

  it("reconciles all keys at the start, and changed ones later", async () => {
    const made = createBareStore();
    made.seed("service", service("a", 2));
    const loop = startLoop(made, filler());
    await made.clock.run(10);
    made.seed("service", service("b", 3));
    await made.clock.run(10);
    const view = made.store.view();
    assert.deepEqual([view.tasksOfService("a").length, view.tasksOfService("b").length], [2, 3]);
    assert.equal(made.clock.pending, 0);
    await loop.stop();
    made.seed("service", service("c", 1));
    await made.clock.run(10);
    assert.equal(made.store.view().tasksOfService("c").length, 0);
  });

  it("commits many keys in one entry, and large keys in several", async () => {
    const made = createBareStore();
    made.seed("service", ...Array.from({ length: 25 }, (_, index) => service(`s${index}`, 2)));
    const loop = startLoop(made, filler());
    await made.clock.run(10);
    assert.equal(made.proposer.proposals, 1);
    made.seed("service", service("big", 450));
    await made.clock.run(10);
    assert.equal(made.proposer.proposals, 10);
    assert.equal(made.store.view().tasksOfService("big").length, 450);
    await loop.stop();
  });

  it("also reconciles keys that another one asked for", async () => {
    const made = createBareStore();
    made.seed("service", service("a", 2));
    const decisions: string[] = [];
    const all = filler(decisions);
    const loop = startLoop(made, {
      ...all,
      allKeys: () => ["a/1"],
      reconcile: (view, key, context) =>
        key === "a/1" ? { changes: [], alsoDecide: ["a"] } : all.reconcile(view, key, context),
    });
    await made.clock.run(10);
    assert.equal(made.store.view().tasksOfService("a").length, 2);
    await loop.stop();
  });

  it("shows each key the changes of earlier ones", async () => {
    const made = createBareStore();
    made.seed("service", service("a", 1), service("b", 1));
    const slots: number[] = [];
    const loop = startLoop(made, {
      ...filler(),
      reconcile(view, key) {
        if (view.tasksOfService(key).length > 0) return { changes: [] };
        const slot = view.count("task");
        slots.push(slot);
        return { changes: [(tx) => tx.create("task", { id: `t${slot}`, serviceId: key, slot })] };
      },
    });
    await made.clock.run(10);
    assert.deepEqual(slots, [0, 1]);
    await loop.stop();
  });

  it("reconciles again when another writer came first", async () => {
    const made = createBareStore();
    made.seed("task", aTask({ id: "t1", slot: 0 }));
    let interfere = 2;
    const loop = startLoop(made, {
      name: "raiser",
      keysOf: () => [],
      allKeys: () => ["t1"],
      reconcile(view, key) {
        const task = view.get("task", key);
        if (task === undefined) return { changes: [] };
        if (interfere > 0) {
          interfere -= 1;
          void made.store.update((tx) => {
            const now = tx.get("task", key);
            if (now) tx.update("task", { ...now, slot: now.slot + 1 });
          });
        }
        return { changes: [(tx) => tx.update("task", { ...task, nodeId: `saw${task.slot}` })] };
      },
    });
    await made.clock.run(100);
    const task = made.store.view().get("task", "t1");
    assert.deepEqual([task?.slot, task?.nodeId], [2, "saw2"]);
    await loop.stop();
  });

  it("reconciles a key again at the requested time, once", async () => {
    const made = createBareStore();
    const times: number[] = [];
    const startMs = made.clock.now();
    const loop = startLoop(made, {
      name: "sleeper",
      keysOf: () => [],
      allKeys: () => ["k"],
      reconcile(_view, _key, { nowMs }) {
        times.push(nowMs - startMs);
        return times.length < 3 ? { changes: [], wakeAtMs: nowMs + 1000 } : { changes: [] };
      },
    });
    await made.clock.run(10_000);
    assert.deepEqual(times, [0, 1000, 2000]);
    await loop.stop();
  });

  it("continues with the other keys when one fails, and retries that one later", async () => {
    const made = createBareStore();
    let failures = 0;
    const plain = filler();
    const loop = startLoop(made, {
      ...plain,
      reconcile(view, key, context) {
        if (key === "bad" && failures < 3) {
          failures += 1;
          throw new Error("broken");
        }
        return plain.reconcile(view, key, context);
      },
    });
    made.seed("service", service("a", 1), service("bad", 1), service("c", 1));
    await made.clock.run(20);
    assert.equal(made.store.view().count("task"), 2);
    await made.clock.run(5_000);
    assert.equal(made.store.view().count("task"), 3);
    await loop.stop();
  });

  it("decides a resting key once for all events, when its rest is over", async () => {
    const made = createBareStore();
    const decisions: string[] = [];
    const eager = filler(decisions);
    const loop = startLoop(made, {
      ...eager,
      reconcile: (view, key, context) => ({
        ...eager.reconcile(view, key, context),
        restMs: restAfter(key === "large" ? 4_000 : 999),
      }),
    });
    made.seed("service", service("large", 0), service("small", 0));
    for (let count = 0; count < 5; count += 1) {
      await made.clock.run(10);
      for (const serviceId of ["large", "small"]) {
        made.seed("task", aTask({ id: `${serviceId}${count}`, serviceId }));
      }
    }
    const counts = () =>
      ["large", "small"].map((id) => decisions.filter((key) => key === id).length);
    await made.clock.run(100);
    assert.deepEqual(counts(), [1, 6]);
    await made.clock.run(1_000);
    assert.deepEqual(counts(), [2, 6]);
    await loop.stop();
  });

  it("does not repeat a creation with unknown outcome", async () => {
    const made = createBareStore();
    made.proposer.hold();
    made.seed("service", service("a", 2));
    const loop = startLoop(made, filler());
    await made.clock.run(10);
    for (let times = 0; times < 3; times += 1) {
      made.proposer.expire();
      await made.clock.run(1_000);
    }
    made.proposer.release();
    await made.clock.run(10_000);
    assert.equal(made.store.view().count("task"), 2);
    await loop.stop();
  });

  it("waits and tries again when commits fail", async () => {
    const made = createBareStore();
    const details = { sent: "no" };
    made.proposer.refusal = new ClusterError("UNAVAILABLE", "no quorum", { details });
    made.seed("service", service("a", 1));
    const decisions: string[] = [];
    const loop = startLoop(made, filler(decisions));
    await made.clock.run(1_000);
    assert.ok(decisions.length > 1 && decisions.length < 12, `${decisions.length} tries`);
    made.proposer.refusal = undefined;
    await made.clock.run(5_000);
    assert.equal(made.store.view().count("task"), 1);
    await loop.stop();
  });
});
