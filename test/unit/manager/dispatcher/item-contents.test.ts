import { createRootCa } from "../../../../src/ca/issuing/root-ca.ts";
import type { Assignment } from "../../../../src/gen/skep/Assignment.ts";
import type { NetworkInput } from "../../../../src/gen/skep/Network.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import {
  endpointsOfNode,
  endpointsOfTask,
  isAllocated,
  isAssigned,
  isOnIngress,
  isStatusOnlyChange,
  networkItem,
  sameItem,
  serviceItem,
} from "../../../../src/manager/dispatcher/assignment-items.ts";
import { changeOf, interestsOf } from "../../../../src/manager/dispatcher/assignments.ts";
import {
  lacksAddress,
  withForwarding,
} from "../../../../src/manager/dispatcher/plan-forwarding.ts";
import { aliasesOfServices } from "../../../../src/manager/dispatcher/service-names.ts";
import { baseSessionMessage } from "../../../../src/manager/dispatcher/session-message.ts";
import { networkSenders, taskSources } from "../../../../src/manager/dispatcher/vxlan-senders.ts";
import { aCluster, aNetwork, aNode, aService, aTask } from "../../../support/fakes/builders.ts";
import type { State } from "../../../support/fakes/states.ts";
import {
  aHost,
  aNamedService,
  aRoutedService,
  down,
  stateWith,
} from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { aTaskOf, pending } from "../../platform/storage/manager/volumes/mounting-services.ts";

table("a task is assigned", (given: TaskInput) => isAssigned(aTask(given)), {
  "with a node": [{}, true],
  "not if it ended without one": [{ nodeId: "", status: { state: "REJECTED" } }, false],
});

table("nodes can join", (given: NetworkInput) => isAllocated(aNetwork(given)), {
  "an allocated overlay": [{}, true],
  "no overlay without a subnet": [{ ipam: null }, false],
  "no overlay without a VNI": [{ vni: 0 }, false],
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
    isStatusOnlyChange({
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
    "do not after it is turned off": [{ description: {} }, having([{ hasProxy: undefined }])],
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
  "a task of which only the version differs": [
    [
      { item: "task", task: aTask() },
      { item: "task", task: aTask({ meta: { version: { index: 2 } } }) },
    ],
    true,
  ],
  "no item of another kind": [[{ item: "task", task: aTask() }, file("config", 1)], false],
});

const routed = aRoutedService("web", "example.com:80");
const failed = { status: { state: "FAILED" } } as const;

table(
  "the endpoint of a task with a route",
  ([given, ...ingress]: [TaskInput, ...string[]]) =>
    endpointsOfTask(
      aTaskOf(routed, {
        spec: { container: { hostname: "front" } },
        networks: [{ ...attachments[0], aliases: ["www"] }],
        ...given,
      }),
      aNode(),
      new Set(ingress),
    )[0],
  {
    "has its names": [
      [{}],
      having({
        aliases: ["www"],
        hostname: "front",
        routed: undefined,
        servesIfReachable: undefined,
      }),
    ],
    "has the route's port on the ingress network": [[{}, "a"], having({ routed: { ports: [80] } })],
    "begins only with the assignment": [[pending], undefined],
    "ends with the task": [[failed], undefined],
    "stays without names while it forwards": [
      [{ ...failed, forwarding: {} }],
      having({ aliases: [], hostname: "" }),
    ],
  },
);

table("a service is on the ingress network", isOnIngress, {
  "with a route": [routed, true],
  "not without routes or ports": [aService(), false],
});

table(
  "a plain overlay network",
  (id: string) => networkItem(aNetwork({ id }), aNode({ attachments }), 0),
  {
    "comes with the node's address": [
      "a",
      having({ nodeAddress: "10.0.1.2/24", ipam: undefined, localSpec: undefined }),
    ],
    "has no address of another network": ["c", having({ nodeAddress: "" })],
  },
);

table(
  "a node gets the secrets of a task",
  (given: TaskInput) => [
    ...interestsOf([aTask({ spec: { container: { secrets: [{ secretId: "s" }] } }, ...given })], [])
      .secrets,
  ],
  {
    "while that runs": [{}, ["s"]],
    "not while it only forwards": [{ ...failed, forwarding: {} }, []],
  },
);

table(
  "a node that has a secret is sent",
  (after: Assignment | undefined) => changeOf("secret/s", file("secret", 1), after)?.action,
  {
    "its removal": [undefined, "ASSIGNMENT_REMOVE"],
    "nothing for the same version": [file("secret", 1), undefined],
  },
);

table(
  "the other addresses of a node",
  (given: NodeInput) => taskSources(aNode({ status: { addr: "10.88.0.1" }, ...given })),
  {
    "go with its tasks": [{}, { sources: { addresses: ["10.88.0.1"] } }],
    "do not if it has an endpoint itself": [{ attachments }, {}],
  },
);

table(
  "the senders of VXLAN packets",
  (text: string) =>
    networkSenders(
      aCluster({ spec: { annotations: { labels: { "skep.data-path-from": text } } } }),
    ),
  {
    "are not listed if all may send": ["any", {}],
    "are an empty list if only nodes may": ["nodes", { senders: { addresses: [] } }],
  },
);

const caCert = Buffer.from(createRootCa(1_700_000_000_000).certificatePem);

table(
  "a session tells a node",
  (given: State) =>
    baseSessionMessage(
      stateWith({ node: [aHost(1, { images: {} })], task: [aTask()], ...given }),
      "node1",
      [],
    ),
  {
    "the root certificate": [
      { cluster: [aCluster({ rootCa: { caCert } })] },
      having({ rootCa: caCert }),
    ],
  },
);

table(
  "a task forwards for an unaware node",
  (pendingDelete: boolean) =>
    withForwarding(
      stateWith({ service: [aService({ pendingDelete })], node: [aHost(2, {}, { attachments })] }),
      aTask({ networks: attachments }),
      ["node2"],
    ).forwarding,
  {
    "while its service stays": [false, { nodeIds: ["node2"] }],
    "not during its removal": [true, undefined],
  },
);

table(
  "a task with an error lacks an address",
  (state: "NEW" | "PENDING") => lacksAddress(aTask({ status: { state, err: "full" } })),
  {
    "before its allocation": ["NEW", true],
    "not after it": ["PENDING", false],
  },
);

table(
  "an alias belongs to the service web",
  (alias: string) =>
    aliasesOfServices(
      stateWith({
        service: [aNamedService("web", { task: { networks: [{ target: "network1" }] } })],
      }),
      aNetwork(),
      [alias],
    ).length > 0,
  {
    "with the network's name": ["web.backend", true],
    "not with another domain": ["web.example", false],
  },
);
