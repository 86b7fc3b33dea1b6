import { backupLabels, policyLabel } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { Volume } from "../../../../../../src/gen/skep/Volume.ts";
import { originalOf } from "../../../../../../src/platform/storage/manager/volumes/empty-duplicate.ts";
import { effectiveLabelsOf } from "../../../../../../src/platform/storage/manager/volumes/foreign-users.ts";
import { servicesByVolume } from "../../../../../../src/platform/storage/manager/volumes/list-volumes.ts";
import { ownerOf } from "../../../../../../src/platform/storage/manager/volumes/owner.ts";
import { planUsers } from "../../../../../../src/platform/storage/manager/volumes/users.ts";
import {
  tasksOf,
  usersOf,
} from "../../../../../../src/platform/storage/manager/volumes/volume-tasks.ts";
import { aHolder, aVolume, stateWith, stateWithData } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aMount,
  aMounter,
  aMove,
  aVolumeNamed,
  homeOn,
  type Mounting,
  ofShop,
  scaledTo,
  usedBy,
  volumeIn,
} from "./mounting-services.ts";
import {
  db,
  deleting,
  ofData,
  orphaned,
  running,
  stateOf,
  withLog,
  yielding,
} from "./used-volumes.ts";

const user = (fields: object, volume: object = {}) =>
  having([{ id: "data", users: [fields], ...volume }]);
const former = user({ isCurrent: false, isSplit: undefined }, { home: homeOn(1) });
const apart = {
  spec: { replicated: { replicas: 2 }, task: { placement: { maxReplicasPerNode: 1 } } },
};
const unused = { users: [], home: null };
const dbWith = (given: Mounting, mounts = ["data"]) => running(aMounter("db", mounts, given));
const cache = aMount("data", { labels: { [policyLabel]: "cache" } });

table(
  "the records that change for a service",
  ofData((tx) => planUsers(tx, "db")),
  {
    "are none at rest": [[{}, { volume: [aVolumeNamed("log", usedBy("web"))] }], []],
    "remember it after its removal": [[{}, { service: [] }], former],
    "do so while it is being deleted": [[{}, dbWith(deleting)], former],
    "do so when it mounts another volume": [[{}, withLog({}, dbWith({}, ["log"]))], former],
    "do so when it has yielded the volume": [[{}, dbWith(yielding)], former],
    "do so when it has yielded a cache": [[{}, running(aMounter("db", [cache], yielding))], former],
    "say that its replicas have split the volume": [
      [{}, dbWith(apart)],
      user({ isCurrent: false, isSplit: true }),
    ],
    "know no split without a home": [[unused, dbWith(apart)], []],
    "do not credit it with another's use": [
      [usedBy("web")],
      having([{ users: [{ service: "web" }, { service: "db", slot: 0, hasUsed: false }] }]),
    ],
    "make the node of its task the home": [
      [unused, running(db, {})],
      user({ hasUsed: true }, { home: homeOn(1, "") }),
    ],
    "do not during a transfer": [[{ home: null, transfer: aMove }, running(db, {})], []],
    "do not choose between two nodes": [
      [unused, running(db, {}, { nodeId: "node2" })],
      user({ hasUsed: false }, { home: null }),
    ],
    "keep it with the volume that it has used": [[{}, running(db, { nodeId: "node2" })], []],
    "lead it from an empty namesake to the data": [
      [
        usedBy(),
        {
          volume: [aVolume({ id: "data@db", home: homeOn(2), ...usedBy("db") })],
          node: [aHolder(1), aHolder(2, [{ isEmpty: true }])],
        },
      ],
      having([
        { id: "data@db", ...unused },
        { id: "data", ...usedBy("db") },
      ]),
    ],
    "forget no current user, however many there are": [
      [usedBy(...Array.from({ length: 17 }, (_, at) => `web${at}`))],
      having([{ users: { length: 18 } }]),
    ],
  },
);

const perSlot = (replicas: number) => aMounter("db", ["data{{.Task.Slot}}"], scaledTo(replicas));
const ofSlot = (slot: number, service = "db") =>
  aVolumeNamed(`data${slot}`, { users: [{ service, slot, isCurrent: true, hasUsed: true }] });

table(
  "the volumes of slots without tasks",
  ([replicas, ...volume]: [number, ...Volume[]]) =>
    planUsers(stateWithData({ service: [perSlot(replicas)], volume }), "db"),
  {
    "begin with the first": [
      [1],
      having([{ id: "data1", wasDormant: false, users: [{ slot: 1 }] }]),
    ],
    "begin as dormant without replicas": [[0], having([{ id: "data1", wasDormant: true }])],
    "stay in use within the replicas": [[2, ofSlot(1), ofSlot(2)], []],
    "stay in use when scaled to 0": [[0, ofSlot(1), ofSlot(2)], []],
    "keep their homes beyond the replicas": [
      [1, ofSlot(1), ofSlot(2)],
      having([{ id: "data2", home: { nodeId: "node1" }, users: [{ isCurrent: false }] }]),
    ],
    "are not inferred from another service": [[2, ofSlot(1), ofSlot(2, "web")], []],
  },
);

table(
  "the user of a slot's volume",
  (slot: number) => {
    const view = stateWith(running(perSlot(2), {}, { slot: 2 }));
    return usersOf(view, ofSlot(slot))
      .flatMap((one) => [one.next, ...tasksOf(view, one)])
      .map((task) => task.slot);
  },
  { "has only the planned and the present task of that slot": [2, [2, 2]] },
);

table(
  "the volumes that a service names",
  (service: Service) => [...servicesByVolume(stateWith({ service: [service] })).keys()],
  {
    "are those of all its slots": [perSlot(2), ["data1", "data2"]],
    "are none while it is being deleted": [aMounter("db", ["data"], deleting), []],
  },
);

const daily = { [backupLabels.schedule]: "@daily" };
const labelled = (labels: Record<string, string>, name = "shop_db") =>
  running(
    aMounter(name, [aMount("log:/log", { labels: { of: "log" } }), aMount("data", { labels })]),
  );
const shops = usedBy("shop_db");

table("the owner of a volume that has none yet", ofData(ownerOf), {
  "is the stack that uses it": [[shops, labelled({})], "shop"],
  "is not one that has only used it before": [
    [{ users: [{ service: "shop_db" }] }, labelled({})],
    "",
  ],
  "is that one if the name fits": [
    [{ name: "shop_data", users: [{ service: "shop_db" }] }, labelled({})],
    "shop",
  ],
  "is no mere user if others have set up backups": [
    [{ ...shops, labels: daily }, labelled({})],
    "",
  ],
  "is the user that has set them up": [[{ ...shops, labels: daily }, labelled(daily)], "shop"],
  "is a stack that declares it despite them": [
    [{ ...shops, labels: daily }, labelled(ofShop)],
    "shop",
  ],
});

table("the labels of a volume", ofData(effectiveLabelsOf), {
  "are those of its own mount, and name the owner": [
    [{ ...shops, labels: ofShop }, labelled(daily)],
    { ...ofShop, ...daily },
  ],
  "stay while nobody mounts it": [[{ users: [], labels: daily }], daily],
  "take nothing from a guest": [
    orphaned({}, {}, labelled({ ...daily, [backupLabels.keep]: "1", team: "blog" }, "blog_db")),
    ofShop,
  ],
});

table(
  "the empty first volume of a name",
  (service: Service) => {
    const view = stateOf([
      {},
      {
        node: [aHolder(1, [{ isEmpty: true }]), aHolder(2)],
        volume: [aVolume({ id: "data@web", home: homeOn(2) })],
      },
    ]);
    return originalOf(view, service, volumeIn(view))?.id;
  },
  {
    "stays with its writer": [db, undefined],
    "gives way for a reader": [aMounter("db", ["data:/data:ro"]), "data@web"],
    "gives way if the writer may not run there": [aMounter("db", ["data"], { on: 2 }), "data@web"],
    "stays if the reader may not run at the data": [
      aMounter("db", ["data:/data:ro"], { on: 1 }),
      undefined,
    ],
  },
);
