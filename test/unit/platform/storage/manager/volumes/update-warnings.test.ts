import { backupLabels } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { Volume, VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { backupWarnings } from "../../../../../../src/platform/backups/manager/backup-warnings.ts";
import { noRepositoryText } from "../../../../../../src/platform/backups/manager/repository/no-repository.ts";
import { appliedVolumesOf } from "../../../../../../src/platform/storage/manager/volumes/changed-drivers.ts";
import { volumeWarnings } from "../../../../../../src/platform/wiring/manager/control/volume-warnings.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { aMount, aMounter, homeOn, ofShop, scaledTo, usedBy } from "./mounting-services.ts";
import { db } from "./used-volumes.ts";

const sharing = aMounter("db", ["data"], { ...scaledTo(2), service: { isReleased: true } });
const split = aMounter("db", ["data"], {
  spec: { replicated: { replicas: 2 }, task: { placement: { maxReplicasPerNode: 1 } } },
});
const overlapping = (image = "db:1") =>
  aMounter("db", ["data"], { image, spec: { update: { order: "START_FIRST" } } });
const pinned = aMounter("db", ["data"], { on: 2 });
const fresh = { volume: [] };
const ofWeb = (given: VolumeInput, ...others: Volume[]) => ({
  service: [aMounter("web", ["data"], { on: 1 })],
  volume: [aVolume({ ...usedBy("web"), ...given }), ...others],
});
const says = (text: RegExp) => having([text]);

table(
  "the update of a service with a volume",
  ([old, next, given]: [Service, Service, State?]) =>
    volumeWarnings(stateWithData(given), next, old.spec),
  {
    "says where replicas share it": [[db, sharing], says(/all run on node host1/)],
    "names no node for a new one": [[db, sharing, fresh], says(/all run on one node/)],
    "does not repeat that": [[sharing, sharing], []],
    "is silent when they no longer share it": [[sharing, db], []],
    "says which copy stays valid in a split": [
      [db, split],
      says(/other nodes than host1 do not see its data/),
    ],
    "says that a new split one has no backups": [
      [db, split, fresh],
      says(/neither moved nor backed up/),
    ],
    "tells of the return to the valid copy": [[split, db], says(/returns to the valid copy/)],
    "is silent if there is none": [[split, db, fresh], []],
    "warns when the order becomes start-first": [[db, overlapping()], says(/two tasks will write/)],
    "warns again with a new image": [
      [overlapping(), overlapping("db:2")],
      says(/two tasks will write/),
    ],
    "does not if the tasks stay": [[overlapping(), overlapping()], []],
    "names the home that a constraint excludes": [
      [db, pinned, { ...ofWeb({}), node: [aHolder(1), aHolder(2)] }],
      says(/^volume data is on node host1, but/),
    ],
    "names no home before there is one": [
      [db, pinned, { ...ofWeb({ home: null }), node: [aHolder(1), aHolder(2)] }],
      says(/^volume data is on another service's node/),
    ],
    "is silent once it has its own": [
      [db, pinned, ofWeb({}, aVolume({ id: "data@db", home: homeOn(2), ...usedBy("db") }))],
      [],
    ],
    "warns that a node without an inventory may have the data": [
      [db, db, { ...fresh, node: [aHost(2)] }],
      says(/host2 are not known yet/),
    ],
    "does not for a known volume": [[db, db, { node: [aHolder(1), aHost(2)] }], []],
  },
);

const daily = { [backupLabels.schedule]: "@daily" };
const createdWith = (labels: Record<string, string>) => ({ node: [aHolder(1, [{ labels }])] });
const needsRepository = [`volume data has the label skep.backup, but ${noRepositoryText}`];

table(
  "the backup warnings without a repository",
  ([mounts, given]: [(string | MountInput)[], State?]) =>
    backupWarnings(stateWith(given), aMounter("db", mounts)),
  {
    "are none without a schedule": [[["data"]], []],
    "tell of the schedule of a mount": [[[aMount("data", { labels: daily })]], needsRepository],
    "tell of one that the volume was created with": [
      [["data"], createdWith(daily)],
      needsRepository,
    ],
    "ignore one that a stack's file no longer has": [
      [["data"], createdWith({ ...daily, ...ofShop })],
      [],
    ],
    "say that an anonymous volume is never saved": [
      [["data", aMount(":/log", { labels: daily })]],
      says(/^volume at .log .* is not backed up/),
    ],
  },
);

const device = aMount("data", { driverOptions: { device: "/dev/a" } });

table(
  "the volumes whose options nodes apply",
  ([old, next]: [MountInput, MountInput]) =>
    appliedVolumesOf(
      aMounter("db", [next]).spec,
      aMounter("db", [old], { service: { appliedVolumes: { sources: ["data"] } } }),
    ).appliedVolumes?.sources,
  {
    "keep one for a rollback": [[device, aMount("log")], ["data"]],
    "lose one that neither spec has": [[aMount("log"), aMount("log")], undefined],
    "gain another with the same options": [
      [device, { ...device, source: "log" }],
      ["data", "log"],
    ],
    "gain no anonymous one": [[device, { ...device, source: "" }], ["data"]],
  },
);
