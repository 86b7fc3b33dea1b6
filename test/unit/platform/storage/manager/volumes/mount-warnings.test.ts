import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { backupLabels } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { optionsDigestOf } from "../../../../../../src/model/volumes/driver-options.ts";
import { backupWarnings } from "../../../../../../src/platform/backups/manager/backup-warnings.ts";
import { checkChangedDrivers } from "../../../../../../src/platform/storage/manager/volumes/changed-drivers.ts";
import { HostPathQueries } from "../../../../../../src/platform/storage/manager/volumes/host-path-queries.ts";
import { optionWarnings } from "../../../../../../src/platform/storage/manager/volumes/option-warnings.ts";
import { volumeWarnings } from "../../../../../../src/platform/wiring/manager/control/volume-warnings.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  aHolder,
  aHost,
  aVolume,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import {
  aHostWithPath,
  aMount,
  aMounter,
  type Mounting,
  ofShop,
  usedBy,
} from "./mounting-services.ts";

const [daily, hourly] = [
  { [backupLabels.schedule]: "@daily" },
  { [backupLabels.schedule]: "@hourly" },
];
const ofBlog = { [stackLabel]: "blog" };
const [log, scheduled] = [
  aMount("log:/log", { labels: ofShop }),
  aMount("data", { labels: hourly }),
];
const reading = aMount("data:/data:ro", { labels: daily });
const everywhere = { spec: { global: {} } };

table(
  "a guest of a volume with backups",
  ([mounts, volume, given]: [(string | MountInput)[], VolumeInput?, Mounting?]) =>
    backupWarnings(
      stateWithData({
        service: [aMounter("blog_db")],
        volume: [aVolume({ labels: { ...ofBlog, ...daily }, ...volume })],
      }),
      aMounter("shop_db", mounts, given),
    ),
  {
    "is told that they omit its own volume": [
      [["data", log]],
      having([/its backups do not include volume log/]),
    ],
    "is not while the owner mounts it": [[["data", log], usedBy("blog_db")], []],
    "is not once the schedule is gone": [[["data", log], { labels: ofBlog }], []],
    "is not once it owns the volume": [[["data", log], { labels: { ...ofShop, ...daily } }], []],
    "cannot change the owner's schedule": [
      [[scheduled], usedBy("blog_db")],
      having([/cannot set skep.backup: label it in the owner's file/]),
    ],
    "must take an orphan over to change it": [
      [[scheduled]],
      having([/cannot set skep.backup: take it over/]),
    ],
    "may repeat it as a global reader": [[[reading], {}, everywhere], []],
    "cannot begin one as a global reader": [
      [[reading], { labels: ofBlog }, everywhere],
      having([/cannot set skep.backup/]),
    ],
  },
);

const twice = having([/two tasks will write to volume data/]);

table(
  "the update order start-first",
  ([mount, replicas]: [string, number]) =>
    volumeWarnings(
      stateWithData(),
      aMounter("db", [mount], {
        spec: { replicated: { replicas }, update: { order: "START_FIRST" } },
      }),
      null,
    ).filter((text) => text.includes("start-first")),
  {
    "endangers a single writer": [["data", 1], twice],
    "endangers the volume of a slot": [["data{{.Task.Slot}}", 2], twice],
    "is safe for a reader": [["data:/data:ro", 1], []],
    "changes nothing for replicas that share a volume": [["data", 2], []],
  },
);

const driverOptions = { device: "/dev/new" };
const [device, plugin] = [
  aMount("data", { driverOptions }),
  aMount("data", { driver: "ceph", driverOptions }),
];
const external = {
  state: "COPY_EXTERNAL",
  storage: { place: "/dev/old", optionsDigest: optionsDigestOf({ device: "/dev/old" }) },
} as const;

table(
  "a volume with other options than its mount",
  ([mount, ...service]: [MountInput, ...Service[]]) =>
    optionWarnings(stateWith({ service, node: [aHolder(1, [external])] }), aMounter("db", [mount])),
  {
    "gets the new device": [
      [device, aMounter("db", [aMount("log", { driverOptions: { device: "/dev/old" } })])],
      having([/new tasks get the device/]),
    ],
    "keeps those of a plugin": [[plugin], having([/and keeps them/])],
    "keeps them if an older version has stored the mount": [
      [device, aMounter("db", [device])],
      having([/and keeps them/]),
    ],
    "needs no second warning": [
      [device, aMounter("db", [device], { service: { appliedVolumes: { sources: ["data"] } } })],
      [],
    ],
  },
);

const ofPlugin = (options: Record<string, string> = {}) =>
  ({
    state: "COPY_EXTERNAL",
    storage: { place: "disks", optionsDigest: optionsDigestOf(options) },
  }) as const;

table(
  "a change of a volume's driver",
  ([copy, mount, ...old]: [VolumeCopyInput, MountInput, ...MountInput[]]) =>
    checkChangedDrivers(
      stateWith({ node: [aHolder(1, [copy])] }),
      aMounter("db", [mount]),
      aMounter("db", old).spec,
    ),
  {
    "may drop options that never took effect": [[{}, aMount("data"), device], accepted],
    "cannot give even an empty volume a plugin": [
      [{ isEmpty: true }, plugin],
      refused(/it has the driver local/),
    ],
    "cannot lead from a device to a plugin": [
      [external, plugin, device],
      refused(/only at the creation/),
    ],
    "may name the plugin's options in a new mount": [
      [ofPlugin(plugin.volume?.driverOptions), plugin],
      accepted,
    ],
    "may name those that a mount has left open": [
      [ofPlugin(plugin.volume?.driverOptions), plugin, aMount("data")],
      accepted,
    ],
    "may name any that the node does not know": [[ofPlugin({}), plugin], accepted],
    "cannot name others in a new mount": [
      [ofPlugin({ size: "other" }), plugin],
      refused(/exists with other options.*skep volume inspect data/),
    ],
    "cannot drop the device with which a stack has created it": [
      [{ ...external, labels: ofShop }, aMount("data", { labels: ofShop })],
      refused(/would be left behind.*declare it as external/),
    ],
    "may use a device that was prepared by hand": [
      [external, aMount("data", { labels: ofShop })],
      accepted,
    ],
  },
);

describe("the search for a host path", () => {
  const nodes = [
    aHostWithPath(1),
    aHostWithPath(2, { kind: "PATH_SHARED" }),
    aHostWithPath(3, { kind: "PATH_MISSING" }),
  ];
  for (const [name, node, isComplete] of [
    ["tells local disks from file servers", nodes, true],
    ["is incomplete while a node has no inventory", [...nodes, aHost(4)], false],
  ] as const)
    it(name, async () => {
      const [view, clock] = [stateWith({ node }), new FakeClock()];
      const found = new HostPathQueries(
        { store: { view: () => view }, clock, random: seededRandom(1) },
        () => {},
      ).find(["/srv"]);
      clock.advance(5_000);
      assert.deepEqual(await found, [
        { path: "/srv", hostnames: ["host1", "host2"], localNodeIds: ["node1"], isComplete },
      ]);
    });
});
