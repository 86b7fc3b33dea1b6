import assert from "node:assert/strict";
import { nodesThatLostPermissions } from "../../../../src/manager/membership/lost-permissions.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aCluster, aNode, aTask } from "../../../support/fakes/builders.ts";

describe("the set of nodes that lost permissions", () => {
  const worker = aNode({ id: "w1", role: "WORKER" });
  const manager = aNode({ id: "w1", role: "MANAGER" });
  const cluster = aCluster({});
  const refused = aCluster({ blacklistedCertificates: [{ nodeId: "w1" }] });
  const dropped = aCluster({
    removedRaftIds: [
      { nodeId: "m2", raftId: 5 },
      { nodeId: "m3", raftId: 6, dropped: true },
    ],
  });
  const noticed = aCluster({ removedRaftIds: [{ nodeId: "m2", raftId: 5 }] });

  const cases: readonly {
    readonly name: string;
    readonly event: StoreEvent;
    readonly want: ReturnType<typeof nodesThatLostPermissions>;
  }[] = [
    {
      name: "is empty when a node joins",
      event: { table: "node", kind: "create", object: worker },
      want: [],
    },
    {
      name: "is empty when something else about a node changes",
      event: { table: "node", kind: "update", object: worker, previous: worker },
      want: [],
    },
    {
      name: "contains a node whose role changed",
      event: { table: "node", kind: "update", object: worker, previous: manager },
      want: ["w1"],
    },
    {
      name: "contains a removed node",
      event: { table: "node", kind: "remove", object: worker, previous: worker },
      want: ["w1"],
    },
    {
      name: "contains a node whose certificates became invalid",
      event: { table: "cluster", kind: "update", object: refused, previous: cluster },
      want: ["w1"],
    },
    {
      name: "contains managers that a disaster recovery removed, but not those that earlier ones removed",
      event: { table: "cluster", kind: "update", object: dropped, previous: noticed },
      want: ["m3"],
    },
    {
      name: "is empty when something else about the cluster changes",
      event: { table: "cluster", kind: "update", object: dropped, previous: dropped },
      want: [],
    },
    {
      name: "contains all nodes after a snapshot",
      event: { table: "cluster", kind: "create", object: cluster },
      want: "all",
    },
    {
      name: "is empty when a task changes",
      event: { table: "task", kind: "create", object: aTask({}) },
      want: [],
    },
  ];
  for (const { name, event, want } of cases) {
    it(name, () => assert.deepEqual(nodesThatLostPermissions(event), want));
  }
});
