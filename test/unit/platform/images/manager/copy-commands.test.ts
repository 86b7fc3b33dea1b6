import type { ClusterInput } from "../../../../../src/gen/skep/Cluster.ts";
import type { NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { ServiceInput } from "../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../src/gen/skep/TaskState.ts";
import { copyReconciler } from "../../../../../src/platform/images/manager/copy-reconciler.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { pullLogin } from "../../../../../src/platform/images/manager/pull-login.ts";
import {
  imageRecorder,
  markImages,
} from "../../../../../src/platform/images/manager/saved/record-images.ts";
import {
  planCopies,
  planFirstCopy,
} from "../../../../../src/platform/images/manager/second-copies.ts";
import type { StoreEvent } from "../../../../../src/store/objects.ts";
import { aCluster, aService, aServiceSpec } from "../../../../support/fakes/builders.ts";
import { aNamedService, down, type State, stateWith } from "../../../../support/fakes/states.ts";
import { type Parts, partOf, table } from "../../../../support/tables.ts";
import { nowMs, task } from "../../problems/manager/detection/tasks.ts";
import { made, node } from "./nodes.ts";

const id = `sha256:${"a".repeat(64)}`;
const runs = (image: string, given: ServiceInput = {}) =>
  aService({ spec: aServiceSpec({ task: { container: { image } } }), ...given });
const archive = {
  id: "s",
  spec: { annotations: { name: "s", labels: { "skep.folder.image": id } } },
};
const holder = node("m1", [made(id, 1)]);

table(
  "whether the orders for copies are planned anew",
  (event: Parts<StoreEvent>) =>
    [...copyReconciler().keysOf(partOf<StoreEvent>(event), stateWith())].length > 0,
  {
    "for a node": [{ table: "node" }, true],
    "for a task": [{ table: "task" }, false],
    "for a secret that names an image": [{ table: "secret", object: archive }, true],
    "for another secret": [{ table: "secret", object: {} }, false],
    "for a removed service": [
      { table: "service", kind: "remove", object: runs(id, { pendingDelete: true }) },
      true,
    ],
    "for a new image": [
      { table: "service", kind: "update", object: runs("a"), previous: runs("b") },
      true,
    ],
    "for another update": [
      { table: "service", kind: "update", object: runs("a"), previous: runs("a") },
      false,
    ],
  },
);

const other = { image: "other", reference: "other", atMs: nowMs };
const fetching = (state: TaskState, given: TaskInput = {}) => ({
  task: [task(state, 0, "", { nodeId: "w1", ...given })],
});
const [copies, waits] = [["other", id], ["other"]];

table(
  "the order for a second copy",
  ([given, worker]: [State, NodeInput?]) => {
    const tx = stateWith({
      node: [holder, node("w1", [], { imageOrders: [other], ...worker })],
      service: [runs(id)],
      ...given,
    });
    for (const change of copyReconciler().reconcile(tx, id, { nowMs, newId: () => "" }).changes)
      change(tx);
    return tx.get("node", "w1")?.imageOrders.map(({ reference }) => reference);
  },
  {
    "is added to the node's other orders": [[{}], copies],
    "stays once it is given": [
      [{}, { imageOrders: [other, { image: id, reference: id, atMs: nowMs }] }],
      copies,
    ],
    "is not given for an unused image": [[{ service: [runs("b")] }], waits],
    "is not given for a service that is being removed": [
      [{ service: [runs(id, { pendingDelete: true })] }],
      waits,
    ],
    "is given for the files of a project": [[{ service: [], secret: [archive] }], copies],
    "waits until the node is ready": [[{}, { status: { state: "UNKNOWN" } }], waits],
    "waits while the holder is down": [[{ node: [{ ...holder, ...down }, node("w1")] }], []],
    "waits while a task fetches the image": [[fetching("PREPARING")], waits],
    "waits for no task without a node": [[fetching("PENDING", { nodeId: "" })], copies],
    "waits for no task on the holder": [[fetching("PREPARING", { nodeId: "m1" })], copies],
    "waits for no task that shall stop": [
      [fetching("PREPARING", { desiredState: "SHUTDOWN" })],
      copies,
    ],
    "waits for no task that runs": [[fetching("RUNNING")], copies],
  },
);

table(
  "the first copy of an image",
  (architecture: string) =>
    planFirstCopy(
      {
        view: stateWith({ node: [node("w1")] }),
        imageInventory: new ClusterImageInventory(),
        nowMs,
      },
      "app:1",
      [aNamedService("job", { task: { placement: { platforms: [{ architecture }] } } })],
    ).nodeIds,
  {
    "goes to a node of its platform": ["amd64", ["w1"]],
    "goes to no other": ["arm64", []],
  },
);

table(
  "whether the list of saved images is kept",
  (given: ClusterInput) =>
    [...imageRecorder().allKeys(stateWith({ cluster: [aCluster(given)] }))].length > 0,
  {
    "before a repository is set": [{}, false],
    "with a repository": [{ repository: {} }, true],
    "after it was unset": [{ savedImages: {} }, true],
  },
);

table(
  "marking images as saved",
  (ids: string[]) => {
    const tx = stateWith({
      cluster: [aCluster({ savedImages: { images: [{ id: "a" }, { id: "b" }] } })],
    });
    const before = tx.cluster();
    markImages(tx, ids, { state: "IMAGE_SAVED" });
    return tx.cluster() === before
      ? "no write"
      : tx.cluster()?.savedImages?.images.map(({ state }) => state);
  },
  {
    "changes only those": [["b"], ["IMAGE_UNSAVED", "IMAGE_SAVED"]],
    "writes nothing for unknown ones": [["c"], "no write"],
  },
);

const ordered = (atMs: number, given: NodeInput = {}) =>
  node("w1", [], { imageOrders: [{ image: id, reference: id, atMs }], ...given });

table(
  "the nodes that fetch a second copy",
  ([nodes, given]: [NodeInput[], State?]) =>
    planCopies(
      {
        view: stateWith({ node: [holder, ...nodes], ...given }),
        imageInventory: new ClusterImageInventory(),
        nowMs,
      },
      { reference: id, name: id, architecture: "amd64", isPulled: true },
      [runs(id)],
    ).nodeIds,
  {
    "are managers first": [[[node("a1"), node("m2")]], ["m2"]],
    "stay while the order is new": [[[ordered(nowMs), node("m2")]], ["w1"]],
    "get help after a while, even beside a task": [
      [[ordered(0), node("m2")], fetching("PREPARING")],
      ["w1", "m2"],
    ],
    "get no order twice": [[[ordered(0)]], ["w1"]],
    "are replaced when they are down": [[[ordered(nowMs, down), node("w2")]], ["w2"]],
    "count no copy of another architecture": [
      [[node("w1"), node("w2", [{ id, architecture: "arm64" }])]],
      ["w1"],
    ],
  },
);

table(
  "the next look at the copies of an image",
  ([nodes, isLent]: [NodeInput[], boolean]) =>
    copyReconciler({ find: () => (isLent ? "login" : "") }).reconcile(
      stateWith({ node: nodes, service: [runs(id)] }),
      id,
      { nowMs, newId: () => "" },
    ).wakeAtMs,
  {
    "is due while only a lent login can get it": [[[], true], nowMs + 120_000],
    "is needless without a login": [[[], false], undefined],
    "is needless once the only node has it": [[[holder], true], undefined],
  },
);

table(
  "whether the list of saved images is planned anew",
  (event: Parts<StoreEvent>) =>
    [
      ...imageRecorder().keysOf(
        partOf<StoreEvent>(event),
        stateWith({ cluster: [aCluster({ repository: {} })] }),
      ),
    ].length > 0,
  {
    "for a release": [{ table: "release" }, true],
    "for a network": [{ table: "network" }, false],
  },
);

table(
  "the login for a copy, if constraints exclude the node",
  (nodeId: string) =>
    pullLogin(
      stateWith({
        node: [node(nodeId, [], { imageOrders: [other] })],
        service: [
          aNamedService("web", {
            task: {
              container: { image: "other", registryAuth: "login" },
              placement: { constraints: ["node.hostname==db"] },
            },
          }),
        ],
      }),
      { find: () => "" },
      nodeId,
      "other",
    ),
  {
    "goes to a manager": ["m1", "login"],
    "goes to no worker": ["w1", ""],
  },
);
