import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import {
  borrowedVolumes,
  earlierVolumes,
  volumesOwnedByStack,
} from "../../../../../../src/platform/deploys/manager/expiry/own-volumes.ts";
import { stackRemovalReconciler } from "../../../../../../src/platform/deploys/manager/expiry/removal-reconciler.ts";
import { aCluster, aNetwork, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aHolder,
  aNamedService,
  aRoutedService,
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const [ours, theirs] = [{ [stackLabel]: "shop" }, { [stackLabel]: "blog" }];
const owned = { node: [aHolder(1, [{ labels: ours }])], volume: [aVolume({ labels: ours })] };
const ending = { id: "shop", lifetimeMs: 1, isEnding: true };
const usedBy = (...names: string[]) => ({
  volume: [aVolume({ labels: ours, users: names.map((service) => ({ service })) })],
});

table(
  "the end of a stack",
  (given: State) => {
    const view = stateWith({ ...owned, expiry: [ending], ...given });
    return volumesOwnedByStack(view, must(view.get("expiry", "shop"), "the expiry")).map(
      ({ id }) => id,
    );
  },
  {
    "deletes its own volume": [usedBy("shop_db"), ["data"]],
    "spares one that another stack has declared": [{ volume: [aVolume({ labels: theirs })] }, []],
    "spares one that another stack has used too": [usedBy("shop_db", "shopping_db"), []],
    "spares one on a device or plugin": [
      { volume: [], node: [aHolder(1, [{ labels: ours, state: "COPY_EXTERNAL" }])] },
      [],
    ],
    "spares one that is older than the stack": [
      { expiry: [{ ...ending, keptVolumes: ["data"] }] },
      [],
    ],
    "spares one that has become external": [
      { cluster: [aCluster({ externalVolumes: { names: ["data"] } })] },
      [],
    ],
    "spares one with a copy of another stack": [
      { node: [...owned.node, aHolder(2, [{ labels: theirs }])] },
      [],
    ],
    "spares one that it has only taken over": [{ node: [aHolder(1)] }, []],
    "deletes that on a user's request": [
      { node: [aHolder(1)], expiry: [{ id: "shop" }] },
      ["data"],
    ],
  },
);

table(
  "the volumes that are older than a new stack",
  (copy: VolumeCopyInput) => earlierVolumes(stateWith({ node: [aHolder(1, [copy])] }), "shop"),
  {
    "have its label": [{ labels: ours }, ["data"]],
    "or its prefix": [{ name: "shop_data" }, ["shop_data"]],
    "but no other": [{ name: "shopping" }, []],
  },
);

table(
  "a stack borrows",
  ([stack, mount]: [string, MountInput]) =>
    borrowedVolumes(stateWith(owned), stack, [
      aServiceSpec({ task: aTaskSpecMounting("data", mount) }),
    ]),
  {
    "no volume that it has made and declares": [["shop", { volume: { labels: ours } }], []],
    "its own, if it mounts that as external": [["shop", {}], ["data"]],
    "that of another, even if it declares it": [["blog", { volume: { labels: theirs } }], ["data"]],
    "none that it does not mount": [["blog", { source: "other" }], []],
    "none by a bind mount": [["blog", { type: "BIND" }], []],
  },
);

const taskOf = (given: TaskInput) => ({
  task: [aTask({ serviceAnnotations: { labels: ours }, ...given })],
});
const sites = [
  { host: "a.test", stack: "shop" },
  { host: "b.test", stack: "blog" },
];
const withSite = {
  expiry: [{ ...ending, hosts: ["a.test"] }],
  certificate: [{ id: "a.test" }],
  cluster: [aCluster({ maintenance: { sites } })],
};
const waits = having({ deleted: [], expiries: 1 });
const ends = having({ deleted: ["copy1"], expiries: 0 });

table(
  "one step of a stack's end",
  (given: State) => {
    const tx = stateWith({ ...owned, expiry: [ending], ...given });
    const removed: string[] = [];
    const note = (_tx: unknown, id: string) => void removed.push(id);
    const reconciler = stackRemovalReconciler({
      service: note,
      network: note,
      file: (_tx, _kind, id) => note(tx, id),
    });
    for (const change of reconciler.reconcile(tx, "shop", { nowMs: 0, newId: () => "new" }).changes)
      change(tx);
    return {
      removed,
      deleted: tx.get("volume", "data")?.discardedCopyIds,
      expiries: tx.count("expiry"),
      desired: tx.get("task", "task1")?.desiredState,
      certificates: tx.count("certificate"),
      closed: tx.cluster()?.maintenance?.sites,
    };
  },
  {
    "deletes the data when nothing runs": [{}, ends],
    "does nothing before its time": [{ expiry: [{ id: "shop" }] }, waits],
    "removes its own services first": [
      { service: [aNamedService("shop_db"), aNamedService("blog_db")] },
      having({ removed: ["shop_db"], deleted: [] }),
    ],
    "waits for a service's task": [taskOf({}), having({ deleted: [], desired: "RUNNING" })],
    "stops a one-off task": [
      taskOf({ spec: { oneOff: {} } }),
      having({ deleted: [], desired: "SHUTDOWN" }),
    ],
    "leaves one that is being removed": [
      taskOf({ spec: { oneOff: {} }, desiredState: "REMOVE" }),
      having({ desired: "REMOVE" }),
    ],
    "waits for no task that has ended": [taskOf({ status: { state: "FAILED" } }), ends],
    "waits for none on a lost node": [taskOf({ nodeId: "gone" }), ends],
    "waits for none of another stack": [{ task: [aTask()] }, ends],
    "waits for a transfer": [{ volume: [aVolume({ labels: ours, transfer: { id: "t" } })] }, waits],
    "waits until the volume has lost its users": [
      { volume: [aVolume({ labels: ours, users: [{ service: "shop_db", isCurrent: true }] })] },
      waits,
    ],
    "deletes a volume without a record": [{ volume: [] }, ends],
    "spares a volume that a container has": [
      { node: [aHolder(1, [{ labels: ours, containers: ["c"] }])] },
      having({ deleted: [], expiries: 0 }),
    ],
    "removes only its own objects": [
      {
        secret: [aFile("other")],
        network: [aNetwork({ spec: { annotations: { name: "n", labels: ours } } })],
      },
      having({ removed: ["network1"] }),
    ],
    "forgets its sites": [withSite, having({ certificates: 0, closed: [{ host: "b.test" }] })],
    "keeps a certificate that is in use": [
      { ...withSite, service: [aRoutedService("web", "a.test:80")] },
      having({ certificates: 1 }),
    ],
    "keeps the sites of a stack that a user removes": [
      { ...withSite, expiry: [{ ...ending, lifetimeMs: 0, hosts: ["a.test"] }] },
      having({ certificates: 1, closed: sites }),
    ],
  },
);
