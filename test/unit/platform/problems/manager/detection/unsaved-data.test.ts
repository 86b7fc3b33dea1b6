import { composeServiceLabel } from "../../../../../../src/api/syntax/compose-labels.ts";
import { managedVolumeName } from "../../../../../../src/api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { SavedImageInput } from "../../../../../../src/gen/skep/SavedImage.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeBackupsInput } from "../../../../../../src/gen/skep/VolumeBackups.ts";
import { volumeBackupProblems } from "../../../../../../src/platform/problems/manager/detection/backup-problems.ts";
import { idleScheduleProblems } from "../../../../../../src/platform/problems/manager/detection/idle-schedules.ts";
import {
  imageProblems,
  imageSummary,
} from "../../../../../../src/platform/problems/manager/detection/image-problems.ts";
import { nodeProblems } from "../../../../../../src/platform/problems/manager/detection/node-problems.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { aMounter } from "../../../storage/manager/volumes/mounting-services.ts";
import { ago, nowMs } from "./tasks.ts";

const says = (text: RegExp) => having([{ text }]);
const labels = { "skep.backup": "@daily" };
const mounting = (source: string) => ({
  service: [aNamedService("db", { task: aTaskSpecMounting(source) })],
});

table(
  "a schedule on a node's own volume",
  (given: State) =>
    [
      ...idleScheduleProblems(
        stateWith({ node: [1, 2].map((n) => aHolder(n, [{ labels }])), ...given }),
      ),
    ]
      .flat()
      .filter(({ object }) => object === "volume"),
  {
    "is one problem for all nodes": [{}, says(/volume data on node host1 .* is not backed up/)],
    "works if the cluster keeps the volume": [{ volume: [aVolume()] }, []],
    "is left to a service that mounts it": [mounting("data"), []],
    "is not left to one with another volume": [mounting("logs"), says(/is not backed up/)],
    "has ended with its stack": [
      { node: [aHolder(1, [{ labels: { ...labels, [stackLabel]: "shop" } }])] },
      [],
    ],
  },
);

table(
  "a global service's data without a backup",
  (path: string) => {
    const name = managedVolumeName("shop", "agent", path);
    const agent = aMounter("shop_agent", [], {
      labels: { [composeServiceLabel]: "agent" },
      secrets: [{ secretName: "shop_conf", file: { name: "files-rw:/conf" } }],
      spec: { replicated: null, global: {} },
      service: { kept: { volumes: [{ name, path, slot: 0 }] } },
    });
    const cluster = [aCluster({ repository: {} })];
    return [
      ...idleScheduleProblems(
        stateWith({ cluster, service: [agent], node: [aHolder(1, [{ name }])] }),
      ),
    ].flat();
  },
  {
    "is a problem in a folder": ["/data", says(/has no backup/)],
    "is none in a project file, whose mount takes no label": ["/conf", []],
  },
);

const triedBefore = (hours: number, more: VolumeBackupsInput = {}) => ({
  labels,
  backups: { triedAt: ago(hours * 3_600), ...more },
});

table(
  "the backup of a volume",
  ([volume, given]: [VolumeInput, State?]) =>
    volumeBackupProblems(stateWithData(given), aVolume(volume), nowMs),
  {
    "is missed even without a schedule": [
      [{ backups: { missing: {} } }],
      says(/is missing from the repository/),
    ],
    "is not missed without data": [
      [{ ...triedBefore(72, { missing: {} }), home: null }, { node: [] }],
      [],
    ],
    "may wait for a node that is down": [[triedBefore(0), { node: [aHolder(1, [{}], down)] }], []],
    "may run for hours": [[triedBefore(5, { run: {} })], []],
    "may not run for more than six": [
      [triedBefore(7, { run: {} })],
      says(/has not ended after 7 hours/),
    ],
    "is overdue after days": [[triedBefore(72)], says(/is overdue by/)],
  },
);

table(
  "the backups of images",
  (given: SavedImageInput[]) => {
    const images = given.map((input, at) => ({ id: `id${at}`, reference: `app:${at}`, ...input }));
    const view = stateWith({ cluster: [aCluster({ repository: {}, savedImages: { images } })] });
    return { ...imageSummary(view), problems: imageProblems(view) };
  },
  {
    "are counted": [
      [{ state: "IMAGE_SAVED" }, {}, {}],
      { needed: 3, saved: 1, errors: [], problems: [] },
    ],
    "have an error each, and one problem": [
      [{ saveError: "full" }, { readError: "damaged" }],
      having({
        errors: [/app:0 could not be saved: full/, /app:1 could not be read/],
        problems: says(/app:0 and 1 more/),
      }),
    ],
  },
);

table(
  "a node that lacks a resource",
  (resource: string) =>
    nodeProblems(
      stateWith(),
      aHost(1, {
        pressure: { shortages: [{ resource, isUsedUp: true, message: "none is left" }] },
      }),
    ),
  {
    "cannot write to a sick disk": [
      "failing disk",
      having([{ kind: "node-disk", text: /skep node drain --wait host1/ }]),
    ],
    "is under pressure without memory": [
      "memory",
      having([{ kind: "node-pressure", text: /none is left$/ }]),
    ],
  },
);
