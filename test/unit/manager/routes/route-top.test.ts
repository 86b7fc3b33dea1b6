import assert from "node:assert/strict";
import { RouteTopOrders } from "../../../../src/platform/manager/routes/route-top.ts";
import { aNode, aService } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("the orders of route top", () => {
  it("name the nodes that are silent or have restarted", async () => {
    const { store, seed, clock } = createMemoryStore();
    const features = ["routes", "route-latency"];
    for (const id of ["a", "b", "c"]) seed("node", aNode({ id, description: { features } }));
    seed("service", aService());
    await clock.advance(3_600_000);
    const orders = new RouteTopOrders({ store, clock }, () => {});
    const order = { id: "o", routes: [{ serviceId: "service1", route: "a.test" }], seconds: 600 };
    assert.equal(orders.check(order).isComplete, false);
    orders.report("a", { orderId: "o", report: { top: null, uptimeSeconds: 700 } });
    orders.report("b", { orderId: "o", report: { top: null, uptimeSeconds: 30 } });
    await clock.advance(11_000);
    assert.deepEqual(orders.check(order).warnings, [
      "the daemon of node b started 30 s ago, so its earlier requests are missing",
      "the requests at node c are missing, because it does not answer",
    ]);
  });
});
