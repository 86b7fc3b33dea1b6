import type { NodeDescriptionInput } from "../../../src/gen/skep/NodeDescription.ts";
import type { PlacementPreferenceInput } from "../../../src/gen/skep/PlacementPreference.ts";
import type { TaskInput } from "../../../src/gen/skep/Task.ts";
import type { BrokenPair } from "../../../src/model/networks/path-verdicts.ts";
import { cutsFor } from "../../../src/scheduler/broken-paths.ts";
import { maxReplicasFilter } from "../../../src/scheduler/filters/max-replicas.ts";
import { type NodeInfo, nodeInfoOf } from "../../../src/scheduler/node-info.ts";
import { schedule } from "../../../src/scheduler/schedule.ts";
import { aNetwork, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { aHost } from "../../support/fakes/states.ts";
import { partOf, table } from "../../support/tables.ts";
import { pending } from "../platform/storage/manager/volumes/mounting-services.ts";

const member = { networks: [{ networkId: "network1" }] };
const pair = partOf<BrokenPair>({ nodes: [aHost(1), aHost(2)], isEncrypted: false });

table(
  "a broken path between two nodes",
  ([task, ingress = false, ...pairs]: [TaskInput, boolean?, ...BrokenPair[]]) =>
    Object.fromEntries(
      cutsFor(
        [aNetwork({ spec: { driver: { name: "overlay" }, ingress } })],
        [...pairs, pair],
        (id) => (id === "node2" ? [aTask(task)] : []),
      ),
    ),
  {
    "keeps tasks beside the network's member": [[member], { node1: "some" }],
    "ignores a member that stops": [[{ ...member, desiredState: "SHUTDOWN" }], { node2: "some" }],
    "ignores members of other networks": [
      [{ networks: [{ networkId: "other" }] }],
      { node2: "some" },
    ],
    "affects both on the ingress network": [[{}, true], { node1: "some", node2: "some" }],
    "does not excuse a node that is cut off from most": [
      [member, false, { ...pair, culprit: aHost(1) }],
      { node1: "most" },
    ],
  },
);

table(
  "the limit of replicas per node applies",
  (given: TaskInput) =>
    maxReplicasFilter.appliesTo(
      aTask({ spec: aTaskSpec({ placement: { maxReplicasPerNode: 1 } }), ...given }),
    ),
  {
    "to a replica": [{}, true],
    "to no global task": [{ slot: 0 }, false],
    "to a task without slot and node": [{ slot: 0, nodeId: "" }, true],
    "to a job": [{ slot: 0, jobIteration: { index: 1 } }, true],
  },
);

const digest = `sha256:${"a".repeat(64)}`;
const idle = (n: number, given: NodeDescriptionInput = {}) => nodeInfoOf(aHost(n, given), []);
const holding = (one: string) => ({ images: { images: [{ id: "sha256:1", digests: [one] }] } });
const zone = (name: string) => ({ engine: { labels: { zone: name } } });
const zones = [
  nodeInfoOf(aHost(1, zone("a")), [aTask()]),
  idle(2, zone("a")),
  idle(3, zone("b")),
  nodeInfoOf(aHost(4), [aTask()]),
];

table(
  "a single task goes",
  ([nodes, ...preferences]: [NodeInfo[], ...PlacementPreferenceInput[]]) =>
    schedule({
      nodes,
      nowMs: 0,
      tasks: [
        aTask({
          id: "next",
          slot: 9,
          ...pending,
          spec: aTaskSpec({ container: { image: `web@${digest}` }, placement: { preferences } }),
        }),
      ],
    }).assignments[0]?.nodeId,
  {
    "to a node that has pulled its digest": [
      [[idle(1, holding("sha256:2")), idle(2, holding(digest))]],
      "node2",
    ],
    "not there against a spread preference": [
      [
        [idle(1, zone("a")), idle(2, { ...zone("b"), ...holding(digest) })],
        { spread: { descriptor: "engine.labels.zone" } },
      ],
      "node1",
    ],
    "not there if that has more replicas": [
      [
        [
          nodeInfoOf(aHost(1), [aTask({ serviceId: "other" })]),
          nodeInfoOf(aHost(2, holding(digest)), [aTask()]),
        ],
      ],
      "node1",
    ],
    "not there among more than 100 nodes": [
      [[...Array.from({ length: 100 }, (_, at) => idle(at + 1)), idle(200, holding(digest))]],
      "node1",
    ],
    "away from a node on which it keeps failing": [
      [[nodeInfoOf(aHost(1), Array(5).fill(aTask({ status: { state: "FAILED" } }))), idle(2)]],
      "node2",
    ],
    "to the emptiest value of an engine label": [
      [zones, { spread: { descriptor: "engine.labels.zone" } }],
      "node3",
    ],
    "to the emptiest node if no preference names a label": [
      [zones, {}, { spread: { descriptor: "node.zone" } }],
      "node2",
    ],
  },
);
