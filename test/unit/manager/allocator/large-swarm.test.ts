import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { Allocator } from "../../../../src/manager/allocator/allocator.ts";
import { applyGrant } from "../../../../src/manager/allocator/apply-grant.ts";
import {
  aCluster,
  aNetwork,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../support/fakes/builders.ts";
import { findDuplicateAllocation } from "../../../support/fakes/duplicate-allocation.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

const nodes = 2_000;
const tasks = 2_000;

describe("the allocator in a large cluster", () => {
  it("gives 2,000 nodes and as many tasks an address on the ingress network", async () => {
    const { store, seed } = createMemoryStore();
    const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);
    const endpoint = { ports: [{ targetPort: 80, publishedPort: 8080 }] };
    seed("cluster", aCluster());
    const ingress = { annotations: { name: "ingress" }, ingress: true };
    seed("network", aNetwork({ id: "mesh", spec: ingress, ipam: null, vni: 0 }));
    seed("node", ...numbers(nodes).map((at) => aNode({ id: `node${at}`, attachments: [] })));
    const spec = aServiceSpec({ endpoint });
    seed("service", aService({ id: "web", spec, endpoint: null }));
    const status = { state: "NEW" as const };
    seed(
      "task",
      ...numbers(tasks).map((at) => aTask({ id: `t${at}`, serviceId: "web", status, nodeId: "" })),
    );

    const told: string[] = [];
    const allocator = new Allocator(({ reason }) => told.push(reason));
    let spentMs = 0;
    const timed = <T>(fn: () => T): T => {
      const start = process.cpuUsage();
      const result = fn();
      const { user, system } = process.cpuUsage(start);
      spentMs += (user + system) / 1000;
      return result;
    };
    timed(() => allocator.reset(store.view()));
    while (allocator.hasWork) {
      const grants = timed(() => allocator.pass(store.view()));
      await store.batch(grants.map((grant) => (tx) => applyGrant(tx, grant, 0)));
      timed(() => allocator.settle(store.view(), grants));
    }

    const view = store.view();
    assert.equal(findDuplicateAllocation(view), undefined);
    assert.ok([...view.all("node")].every(({ attachments }) => attachments.length === 1));
    assert.ok([...view.all("task")].every(({ networks }) => networks.length === 1));
    assert.equal(must(view.get("service", "web"), "web").endpoint?.virtualIps.length, 1);
    assert.deepEqual(told, []);
    // This measures processor time, which does not depend on the load of the machine.
    assert.ok(spentMs < 2_000, `${spentMs} ms`);
  });
});
