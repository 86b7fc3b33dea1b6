import type { Assignment } from "../../../../src/gen/skep/Assignment.ts";
import type { NetworkInput } from "../../../../src/gen/skep/Network.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import {
  endpointsOfNode,
  endpointsOfTask,
  isAllocated,
  isAssigned,
  isOnlyProgress,
  networkItem,
  sameItem,
  serviceItem,
} from "../../../../src/manager/dispatcher/assignment-items.ts";
import { aNetwork, aNode, aService, aTask } from "../../../support/fakes/builders.ts";
import { aHost, down } from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";

table("a task is assigned", (given: TaskInput) => isAssigned(aTask(given)), {
  "with a node": [{}, true],
  "not if it ended without one": [{ nodeId: "", status: { state: "REJECTED" } }, false],
});

table("nodes can join", (given: NetworkInput) => isAllocated(aNetwork(given)), {
  "an allocated overlay": [{}, true],
  "no overlay without a subnet": [{ ipam: null }, false],
  "a bridge at once": [{ vni: 0, ipam: null, spec: { driver: { name: "bridge" } } }, true],
});

table(
  "the VXLAN port of a network",
  (port: number) => networkItem(aNetwork(), undefined, port).vxlanPort,
  { "is the cluster's": [5000, 5000], "has a default": [0, 4789] },
);

table(
  "a new status is mere progress",
  (previous: Task) =>
    isOnlyProgress({
      table: "task",
      kind: "update",
      previous,
      object: { ...previous, status: aTask().status },
    }),
  {
    "for a plain task": [aTask(), true],
    "not for one with a trial": [aTask({ trial: { id: "t" } }), false],
  },
);

const attachments = [{ networkId: "a", addresses: ["10.0.1.2/24"] }, { networkId: "b" }];

table(
  "the endpoints of a task",
  (given: TaskInput) => endpointsOfTask(aTask(given), aNode(), new Set()),
  {
    "need an address": [{ networks: attachments }, having([{ id: "a/task1", serving: true }])],
  },
);

table(
  "the endpoints of a node with a proxy",
  (given: NodeInput) =>
    endpointsOfNode(aHost(1, { proxy: { takesPassed: true } }, { attachments, ...given })),
  {
    "offer it": [{}, having([{ id: "a/node1", hasProxy: true }])],
    "do not while it is down": [down, having([{ hasProxy: undefined }])],
  },
);

table(
  "the aliases of a service",
  (aliases: string[]) =>
    serviceItem(aService({ spec: { task: { networks: [{ target: "a", aliases }] } } })).aliases,
  {
    "go by network": [["www"], [{ networkId: "a", names: ["www"] }]],
    "omit networks without any": [[], []],
  },
);

const file = (item: "secret" | "config", index: number) =>
  partOf<Assignment>({ item, [item]: { meta: { version: { index } } } });

table("a node already has", ([a, b]: [Assignment, Assignment]) => sameItem(a, b), {
  "a secret of the same version": [[file("secret", 1), file("secret", 1)], true],
  "no secret of another": [[file("secret", 1), file("secret", 2)], false],
  "a config of the same version": [[file("config", 1), file("config", 1)], true],
  "no config of another": [[file("config", 1), file("config", 2)], false],
  "no item of another kind": [[{ item: "task", task: aTask() }, file("config", 1)], false],
});
