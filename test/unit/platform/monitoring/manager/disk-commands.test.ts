import assert from "node:assert/strict";
import type { DiskOrder } from "../../../../../src/gen/skep/DiskOrder.ts";
import { NodeRpc } from "../../../../../src/manager/dispatcher/node-rpc.ts";
import { emptyDiskReport } from "../../../../../src/model/disk-report.ts";
import { neededImages } from "../../../../../src/platform/images/manager/needed-images.ts";
import { heldImage } from "../../../../../src/platform/images/worker/inventory.ts";
import { checkDisks } from "../../../../../src/platform/monitoring/manager/check-disks.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";

describe("checkDisks", () => {
  const order = { id: "o", prune: "PRUNE_SPARE", listsLargest: false } as const;

  function cluster() {
    const { store, seed } = createMemoryStore();
    const clock = new FakeClock();
    seed("node", ...["fast", "silent", "slow"].map((id) => aNode({ id })));
    seed("node", aNode({ id: "down", description: null, status: { state: "DOWN" } }));
    const orders = new NodeRpc(clock, () => {});
    return { clock, orders, check: (one: DiskOrder) => checkDisks(one, store.view(), orders) };
  }

  it("waits for a node at work, but not for one that is down or silent", () => {
    const { clock, orders, check } = cluster();
    check(order);
    orders.report("fast", {
      orderId: "o",
      kind: "disk",
      isAtWork: false,
      disk: { ...emptyDiskReport, nodeId: "silent" },
    });
    for (const id of ["fast", "slow"])
      orders.report(id, { orderId: "o", kind: "disk", isAtWork: true });
    assert.deepEqual(
      [orders.commandsFor("fast"), orders.commandsFor("slow")],
      [[], [{ kind: "disk", disk: order }]],
    );
    clock.advance(20_000);
    assert.equal(check(order).isComplete, false);
    orders.report("slow", { orderId: "o", kind: "disk", isAtWork: false, disk: emptyDiskReport });
    const { reports } = check(order);
    assert.deepEqual(new Set(reports.map(({ hostname }) => hostname)), new Set(["host1", "down"]));
    assert.deepEqual(Object.fromEntries(reports.map(({ nodeId, error }) => [nodeId, error])), {
      fast: "",
      slow: "",
      silent: "it does not answer",
      down: "it is down",
    });
    assert.deepEqual(orders.commandsFor("down"), []);
  });

  it("limits the open orders, and forgets those whose callers have gone", () => {
    const { clock, orders, check } = cluster();
    for (let id = 0; id < 8; id += 1) check({ ...order, id: `${id}` });
    assert.throws(() => check(order), { code: "RESOURCE_EXHAUSTED" });
    clock.advance(31_000);
    assert.deepEqual(orders.commandsFor("slow"), []);
  });
});

describe("neededImages", () => {
  const [id, digest] = [`sha256:${"ab".repeat(32)}`, `sha256:${"d".repeat(64)}`];
  const held = [heldImage({ id, layers: [], tags: ["app:1"], digests: [`app@${digest}`] }, "")];
  const specOf = (image: string) => aServiceSpec({ task: { container: { image } } });
  const rows = [
    { current: "docker.io/library/app:1", want: true },
    { current: `app:2@${id}`, want: true },
    { current: "abab", want: true },
    { previous: `app@${digest}`, want: true },
    { running: `app:0@${id}`, want: true },
    { ended: `app:0@${id}`, want: false },
    { current: `app:1@sha256:${"e".repeat(64)}`, want: false },
  ];
  for (const { want, ...given } of rows) {
    it(`is ${want} for ${JSON.stringify(given)}`, () => {
      const { current = "x", previous = "x", running = "x", ended = "x" } = given;
      const { store, seed } = createMemoryStore();
      seed("service", aService({ spec: specOf(current), previousSpec: specOf(previous) }));
      seed(
        "task",
        aTask({ id: "a", spec: specOf(running).task, desiredState: "RUNNING" }),
        aTask({ id: "b", spec: specOf(ended).task, desiredState: "SHUTDOWN" }),
      );
      assert.deepEqual(neededImages(store.view(), held), want ? [id] : []);
    });
  }
});
