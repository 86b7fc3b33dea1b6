import assert from "node:assert/strict";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import { serviceReconciler } from "../../../../src/manager/orchestrator/service-reconciler.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("the keys to reconcile after a change", () => {
  const task = aTask({ id: "t1", slot: 3, nodeId: "node1" });
  const taskEvent = (): StoreEvent => ({
    ...{ table: "task", kind: "update" },
    object: task,
    previous: task,
  });
  const nodeEvent = (before: NodeInput, after: NodeInput): StoreEvent => ({
    ...{ table: "node", kind: "update" },
    object: aNode(after),
    previous: aNode(before),
  });
  const global = { spec: aServiceSpec({ replicated: null, global: {} }) };
  const unknown: NodeInput = { status: { state: "UNKNOWN" } };
  const ready: NodeInput = { status: { state: "READY_NODE" } };
  const down: NodeInput = { status: { state: "DOWN" } };

  const cases: readonly {
    readonly name: string;
    readonly service?: ServiceInput;
    readonly event: StoreEvent;
    readonly want: readonly string[];
  }[] = [
    { name: "a task: only its slot", event: taskEvent(), want: ["service1/3"] },
    {
      name: "a task while the service is updated: the service",
      service: { updateStatus: { state: "UPDATING" } },
      event: taskEvent(),
      want: ["service1"],
    },
    {
      name: "a task of a global service: the service",
      service: global,
      event: taskEvent(),
      want: ["service1"],
    },
    {
      name: "a node that was unknown is ready again: nothing",
      event: nodeEvent(unknown, ready),
      want: [],
    },
    {
      name: "a node that is down: the slots of its tasks",
      event: nodeEvent(ready, down),
      want: ["service1/3"],
    },
    {
      name: "a node that is ready again: every global service",
      service: global,
      event: nodeEvent(down, ready),
      want: ["service1"],
    },
  ];
  for (const { name, service, event, want } of cases) {
    it(name, () => {
      const memory = createMemoryStore();
      memory.seed("node", aNode());
      memory.seed("service", aService(service));
      memory.seed("task", task);
      const keys = serviceReconciler().keysOf(event, memory.store.view());
      assert.deepEqual([...new Set(keys)], want);
    });
  }
});
