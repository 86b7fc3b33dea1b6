import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { backupLabels } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { backupWarnings } from "../../../../../../src/platform/backups/manager/backup-warnings.ts";
import { checkOtherStacks } from "../../../../../../src/platform/storage/manager/handover/other-writers.ts";
import { checkChangedDrivers } from "../../../../../../src/platform/storage/manager/volumes/changed-drivers.ts";
import { aHolder, stateWith, stateWithData } from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import { aMount, aMounter, anEdit, ofShop, specIn, usedBy } from "./mounting-services.ts";
import { running, stateOf } from "./used-volumes.ts";

const daily = { [backupLabels.schedule]: "@daily" };
const ofBlog = { [stackLabel]: "blog" };

table(
  "a mount with another schedule than its volume",
  ([labels, volume]: [Record<string, string>, VolumeInput]) =>
    backupWarnings(
      stateOf([{ labels: { ...ofBlog, ...daily }, ...volume }, running(aMounter("blog_db"))]),
      aMounter("shop_db", [
        aMount("data", { labels: { [backupLabels.schedule]: "@hourly", ...labels } }),
      ]),
    ),
  {
    "counts if it declares an orphan": [[ofShop, usedBy()], []],
    "does not while the owner mounts it": [
      [ofShop, usedBy("blog_db")],
      having([/cannot set skep.backup/]),
    ],
    "counts if nobody has declared the volume": [[{}, { labels: daily }], []],
    "counts if it is the owner's": [[{}, { labels: { ...ofShop, ...daily } }], []],
  },
);

const device = aMount("data", { driverOptions: { device: "/dev/a" } });
const plugin = aMount("data", { driver: "ceph" });
const external = { state: "COPY_EXTERNAL" } as const;

table(
  "a new definition of a volume",
  ([copy, old, next]: [VolumeCopyInput, MountInput, MountInput]) =>
    checkChangedDrivers(
      stateWith({ node: [aHolder(1, [copy])] }),
      aMounter("db", [next]),
      aMounter("db", [old]).spec,
    ),
  {
    "cannot lead from a plugin to a device": [
      [external, plugin, device],
      refused(/only at the creation/),
    ],
    "can if only an old local copy exists": [[{ state: "COPY_ASIDE" }, plugin, device], accepted],
    "cannot hide data behind a plugin without options": [
      [{}, aMount("data"), plugin],
      refused(/would be left behind/),
    ],
    "is not judged by the mount of another volume": [
      [external, { ...device, source: "log" }, plugin],
      accepted,
    ],
  },
);

const shop = aMounter("shop_db", [aMount("data", { labels: ofShop })]);
const blog = (name: string) => aMounter(name, [aMount("data", { labels: ofBlog })]);
const shares = having([/of stack blog writes too/]);

table(
  "a stack is no second copy of another",
  ([mine, theirs, ...had]: [Service, Service, ...Service[]]) =>
    checkOtherStacks(stateWithData(), anEdit(had, [mine]), [specIn(theirs)]),
  {
    "if its own mount is external": [[aMounter("shop_db"), blog("blog_db")], shares],
    "if the other's is": [[shop, aMounter("blog_db")], shares],
    "without a service in common": [[shop, blog("blog_sql")], shares],
    "if it has had the volume before": [[shop, blog("blog_db"), aMounter("shop_old")], shares],
  },
);
