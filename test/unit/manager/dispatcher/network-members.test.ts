import type { NetworkSpecInput } from "../../../../src/gen/skep/NetworkSpec.ts";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import {
  type AttachmentRequest,
  planAttachment,
} from "../../../../src/manager/dispatcher/plan-attachment.ts";
import {
  lacksAddress,
  withForwarding,
} from "../../../../src/manager/dispatcher/plan-forwarding.ts";
import { goesOutOfService, isStopping } from "../../../../src/manager/dispatcher/stop-holds.ts";
import { aNetwork, aService, aTask } from "../../../support/fakes/builders.ts";
import { aHost, down, type State, stateWith } from "../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../support/tables.ts";

const spec = { annotations: { name: "backend" }, attachable: true };
const network = (given: NetworkSpecInput) => ({
  network: [aNetwork({ spec: { ...spec, ...given } })],
});
const attached = { serviceId: "", spec: { attachment: {} } };
const thousandth = (last: TaskInput) => ({
  task: Array.from({ length: 1000 }, (_, n) => ({
    id: `t${n}`,
    nodeId: "node1",
    ...(n === 0 ? last : attached),
  })),
});

table(
  "the attachment of a container",
  ([given, request]: [State, Partial<AttachmentRequest>?]) =>
    planAttachment(
      stateWith({ ...network({}), ...given }),
      "node1",
      {
        containerId: "a".repeat(64),
        containerName: "c",
        network: "backend",
        aliases: [],
        address: "",
        ...request,
      },
      { id: "new", nowMs: 0 },
    ),
  {
    "needs an overlay": [[network({ driver: { name: "bridge" } })], refused(/for services only/)],
    "refuses a long alias": [[{}, { aliases: ["a".repeat(256)] }], refused(/1 to 255 characters/)],
    "needs a subnet of the address's family": [
      [{}, { address6: "fd00::1" }],
      refused(/has no IPv6 subnet/),
    ],
    "takes any address before the network is allocated": [
      [{ network: [aNetwork({ spec, ipam: null })] }, { address: "10.9.0.2" }],
      accepted,
    ],
    "may not be the node's 1,001st": [[thousandth(attached)], refused(/which is the maximum/)],
    "does not count those that have ended": [
      [thousandth({ ...attached, status: { state: "SHUTDOWN" } })],
      accepted,
    ],
    "does not count tasks of services": [[thousandth({})], accepted],
  },
);

const networks = [{ networkId: "network1" }];

table(
  "a stopping task forwards",
  ([task, peer]: [TaskInput, NodeInput]) =>
    withForwarding(
      stateWith({
        service: [aService()],
        node: [aHost(2, {}, { attachments: networks, ...peer })],
      }),
      aTask({ networks, ...task }),
      ["node2"],
    ).forwarding,
  {
    "for an unaware node on its network": [[{}, {}], { nodeIds: ["node2"] }],
    "not once it has ended": [[{ status: { state: "FAILED" } }, {}], undefined],
    "not for its own node": [[{ nodeId: "node2" }, {}], undefined],
    "not for a removed node": [[{}, { id: "node3" }], undefined],
    "not for a node on another network": [
      [{}, { attachments: [{ networkId: "other" }] }],
      undefined,
    ],
    "for a node that went down later": [
      [{ meta: { createdAt: { seconds: 1 } } }, down],
      { nodeIds: ["node2"] },
    ],
    "not for one that was down before": [
      [{ meta: { createdAt: { seconds: 2e9 } } }, down],
      undefined,
    ],
  },
);

table(
  "a task lacks an address",
  (given: TaskInput) => lacksAddress(aTask({ status: { state: "NEW", err: "full" }, ...given })),
  {
    "when it was refused": [{}, true],
    "not before": [{ status: { state: "NEW" } }, false],
    "not once it is stopped": [{ desiredState: "SHUTDOWN" }, false],
  },
);

const stopped = (given: TaskInput = {}) => aTask({ networks, desiredState: "SHUTDOWN", ...given });

table("balancers must forget a stopped task", isStopping, {
  "that runs": [stopped(), true],
  "not one that never ran": [stopped({ status: { state: "STARTING" } }), false],
  "not an unreachable one": [stopped({ unreachable: {} }), false],
});

table(
  "a task goes out of service",
  (previous: Task) =>
    goesOutOfService({ table: "task", kind: "update", previous, object: stopped() })?.id,
  {
    "when it is given up": [stopped({ unreachable: {} }), "task1"],
    "only once": [stopped(), undefined],
  },
);
