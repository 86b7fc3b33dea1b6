import { managedVolumeName } from "../../../../../../src/api/syntax/managed-volume.ts";
import { kindLabel } from "../../../../../../src/api/syntax/project-files/marks.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { deletedVolumeWarnings } from "../../../../../../src/platform/storage/manager/handover/deleted-data.ts";
import { dataChangesOf } from "../../../../../../src/platform/storage/manager/handover/left-behind.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aHostWithPath,
  aMount,
  aMounter,
  aMove,
  anEdit,
  anonymous,
  aReleaseOf,
  composed,
  imageDeclaring,
  type Mounting,
  scaledTo,
  specIn,
  usedBy,
} from "../volumes/mounting-services.ts";

const db = (mounts: (string | MountInput)[], given: Mounting = {}) =>
  aMounter("shop_db", mounts, { ...composed, ...given });
const left = (text: RegExp) => having([{ isLeftBehind: true, text }]);
const madeFolders = { folders: [{ path: "/srv", nodeId: "node1", hostname: "host1" }] };
const removed = {
  service: [],
  cluster: [aCluster({ removedServices: { services: [{ spec: db(["data"]).spec }] } })],
};
const filled = aHolderOf([anonymous]);

table(
  "an edit of a service",
  ([old, next, given, isWholeStack = true]: [Service, Service, State?, boolean?]) =>
    dataChangesOf(stateWithData({ service: [old], ...given }), {
      ...anEdit([old], [next]),
      isWholeStack,
    }),
  {
    "leaves a dropped volume behind": [
      [db(["data"]), db([])],
      left(/no longer has volume data at \/data: .* on node host1; .*`name: data`/),
    ],
    "keeps a subpath by mounting the whole volume above": [
      [db(["data/a:/data/a"]), db(["data"])],
      [],
    ],
    "loses it to another volume above": [
      [db(["data/a:/data/a"]), db(["other"])],
      left(/no longer has .* at \/data\/a/),
    ],
    "loses it to a VOLUME of the image": [
      [db(["data/a:/data/a"]), db(["data"]), { node: [aHost(1, imageDeclaring("/data/a"))] }],
      left(/no longer has/),
    ],
    "hides data with a new mount below": [
      [db(["data"]), db(["data", "log:/data/log"])],
      left(/gets volume log at \/data\/log: whatever it has written/),
    ],
    "may add a read-only mount below": [[db(["data"]), db(["data", "log:/data/log:ro"])], []],
    "may mount a subpath where it was": [[db(["data"]), db(["data", "data/log:/data/log"])], []],
    "may keep a mount below": [
      [db(["data", "log:/data/log"]), db(["data", "log:/data/log"], { image: "db:2" })],
      [],
    ],
    "may pin it to the node of its folder": [
      [db(["/srv"], { service: { madeFolders } }), db(["/srv"], { on: 1 })],
      [],
    ],
    "leaves the folder by pinning it elsewhere": [
      [db(["/srv"], { service: { madeFolders } }), db(["/srv"], { on: 2 })],
      left(/node.hostname==host1 returns to it$/),
    ],
    "is compared with the service that it renames": [
      [db(["data"]), aMounter("shop_sql", ["other"])],
      left(/shop_sql gets volume other at \/data instead of volume data/),
    ],
    "names the last release with that volume at that path": [
      [
        db(["data"]),
        db([]),
        { release: ["data", "data:/old", "other"].map((one, at) => aReleaseOf(at + 1, db([one]))) },
      ],
      left(/rollback shop --to 1`/),
    ],
    "names the rollback of a single service": [
      [db(["data"]), db([]), {}, false],
      left(/`skep service rollback shop_db --to 1`/),
    ],
    "names no rollback of a removed service": [
      [db(["data"]), db([]), removed, false],
      left(/mount it as before/),
    ],
    "loses nothing if service and volume were removed": [
      [db(["data"]), db([]), { ...removed, node: [], volume: [] }],
      [],
    ],
    "suggests no volume in place of a writable file": [
      [
        db([], { secrets: [{ file: { name: "files-rw:/data" } }] }),
        db([]),
        { node: [filled, aHost(2, imageDeclaring())] },
      ],
      left(/mount it as before$/),
    ],
  },
);

const unnamed = db([""]);
const copied = having([{ isLeftBehind: false, text: /is copied into its new mount there$/ }]);
const [ifEmpty, ifFirst] = [
  left(/only if that has no files/),
  left(/only if no other task fills that first/),
];
const beside = (node: Node) => ({ node: [filled, node] });
const web = (mount: string, given: Mounting = {}) => aMounter("shop_web", [mount], given);
const everywhere = { spec: { global: {} } };

table(
  "the copy of an anonymous volume into a new mount",
  ([after, given]: [Service[], State?]) =>
    dataChangesOf(
      stateWith({ service: [unnamed], node: [filled], ...given }),
      anEdit([unnamed], after),
    ),
  {
    "is certain for a new volume": [[[db(["rows"])]], copied],
    "is uncertain for a volume with files": [[[db(["data"])]], ifEmpty],
    "races with a second replica": [[[db(["rows"], scaledTo(2))]], ifFirst],
    "is certain with a volume for each slot": [[[db(["rows{{.Task.Slot}}"], scaledTo(2))]], copied],
    "is certain beside a writer that brings no data": [
      [[db(["rows"]), web("rows")], { service: [unnamed, aMounter("shop_web", [])] }],
      copied,
    ],
    "races with a writer that brings data": [
      [
        [db(["rows"]), web("rows", composed)],
        {
          service: [unnamed, web("", composed)],
          node: [aHolderOf([anonymous, managedVolumeName("shop", "web", "/data")])],
        },
      ],
      having([{ text: /shop_db .* fills that first/ }, { text: /shop_web .* fills that first/ }]),
    ],
    "is uncertain beside a global writer": [[[db(["rows"]), web("rows", everywhere)]], ifEmpty],
    "is uncertain beside a writer with a volume for each slot": [
      [[db(["rows1"]), web("rows{{.Task.Slot}}")]],
      ifEmpty,
    ],
    "is uncertain beside the writer of a subpath": [[[db(["rows"]), web("rows/a")]], ifEmpty],
    "is uncertain for an imported folder": [
      [[db([aMount("rows", { labels: { [kindLabel]: "import" } })])]],
      ifEmpty,
    ],
    "is uncertain for a device": [
      [[db([aMount("rows", { driverOptions: { device: "/dev/sdb" } })])]],
      ifEmpty,
    ],
    "is uncertain for a plugin": [[[db([aMount("rows", { driver: "ceph" })])]], ifEmpty],
    "is certain for an empty host folder": [
      [[db(["/srv"])], beside(aHostWithPath(2, { isEmpty: true }))],
      copied,
    ],
    "is uncertain for a host folder with files": [
      [[db(["/srv"])], beside(aHostWithPath(2))],
      ifEmpty,
    ],
    "is uncertain until a node has looked for the folder": [
      [[db(["/new"])], beside(aHostWithPath(2))],
      ifEmpty,
    ],
    "is uncertain for a folder that a release has written": [
      [[db(["/srv"])], { release: [aReleaseOf(1, web("/srv"))] }],
      ifEmpty,
    ],
  },
);

table(
  "a rollback to a volume without a home",
  (given: State) =>
    deletedVolumeWarnings(stateWithData({ node: [], volume: [], ...given }), specIn(db(["data"]))),
  {
    "points to the backups": [{}, having([/has been deleted.*`skep volume backups data`/])],
    "finds it during a transfer": [{ volume: [aVolume({ home: null, transfer: aMove })] }, []],
    "finds it with a user": [{ volume: [aVolume({ home: null, ...usedBy("web") })] }, []],
    "finds a copy": [{ node: [aHolder(1)] }, []],
    "fills it from the anonymous volume": [{ node: [aHolder(1, [{ name: anonymous }])] }, []],
  },
);
