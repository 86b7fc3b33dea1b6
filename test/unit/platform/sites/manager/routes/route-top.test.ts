import assert from "node:assert/strict";
import { NodeRpc } from "../../../../../../src/manager/dispatcher/node-rpc.ts";
import { routeTop } from "../../../../../../src/platform/sites/manager/routes/route-top.ts";
import { aNode, aService } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

describe("the orders of route top", () => {
  it("name the nodes that are silent or have restarted", async () => {
    const { store, seed, clock } = createMemoryStore();
    const features = ["routes", "route-latency"];
    for (const id of ["a", "b", "c"]) seed("node", aNode({ id, description: { features } }));
    seed("service", aService());
    await clock.advance(3_600_000);
    const orders = new NodeRpc(clock, () => {});
    const order = { id: "o", routes: [{ serviceId: "service1", route: "a.test" }], seconds: 600 };
    assert.equal(routeTop(order, store.view(), orders, clock.now()).isComplete, false);
    orders.report("a", {
      orderId: "o",
      kind: "routeTop",
      isAtWork: false,
      routeTop: { top: null, uptimeSeconds: 700 },
    });
    orders.report("b", {
      orderId: "o",
      kind: "routeTop",
      isAtWork: false,
      routeTop: { top: null, uptimeSeconds: 30 },
    });
    await clock.advance(11_000);
    assert.deepEqual(routeTop(order, store.view(), orders, clock.now()).warnings, [
      "the daemon of node b started 30s ago, so its earlier requests are missing",
      "the requests at node c are missing, because it does not answer",
    ]);
  });

  const restarted = { uptimeSeconds: 7_200, historySeconds: 90_000 };
  for (const [name, range, report, want] of [
    ["a restart in the range", { seconds: 80_000 }, restarted, /started 2h.* the earlier clients/],
    ["no restart after it", { seconds: 80_000, endSeconds: 10_000 }, restarted, /^$/],
    [
      "a history that begins in it",
      { seconds: 99_000, endSeconds: 10_000 },
      restarted,
      /began to record/,
    ],
    [
      "a node of 0.8.0",
      { seconds: 600, endSeconds: 60 },
      { uptimeSeconds: 9_000 },
      /only the last hour/,
    ],
  ] as const) {
    it(`mention ${name}`, async () => {
      const { store, seed, clock } = createMemoryStore();
      seed("node", aNode({ id: "a", description: { features: ["routes", "route-latency"] } }));
      seed("service", aService());
      await clock.advance(200_000_000);
      const orders = new NodeRpc(clock, () => {});
      const order = { id: "o", routes: [{ serviceId: "service1", route: "a.test" }], ...range };
      routeTop(order, store.view(), orders, clock.now());
      const answer = { orderId: "o", kind: "routeTop", isAtWork: false } as const;
      orders.report("a", { ...answer, routeTop: { top: null, ...report } });
      assert.match(routeTop(order, store.view(), orders, clock.now()).warnings.join(), want);
    });
  }
});
