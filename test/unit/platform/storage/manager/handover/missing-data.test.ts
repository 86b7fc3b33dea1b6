import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { deletedVolumeWarnings } from "../../../../../../src/platform/storage/manager/handover/deleted-data.ts";
import { planRemoval } from "../../../../../../src/platform/storage/manager/volumes/remove-volumes.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, refused, table } from "../../../../../support/tables.ts";
import { aMounter, scaledTo, specIn } from "../volumes/mounting-services.ts";
import { db, stateOf } from "../volumes/used-volumes.ts";

table(
  "a rollback to a spec with a mount",
  ([service, given]: [Service, State?]) => deletedVolumeWarnings(stateWith(given), specIn(service)),
  {
    "warns if its volume is deleted, and names no backups without a repository": [
      [db],
      having([/begins without that data$/]),
    ],
    "warns if only a record is left": [
      [db, { volume: [aVolume({ home: null })] }],
      having([/has been deleted/]),
    ],
    "is silent while the volume has a home": [[db, { volume: [aVolume()] }], []],
    "is silent without replicas": [[aMounter("db", ["data"], scaledTo(0))], []],
    "is silent if a node without an inventory may have the data": [[db, { node: [aHost(1)] }], []],
    "is silent for a host folder": [[aMounter("db", ["/srv"])], []],
  },
);

table(
  "the removal of an old copy while the home is lost",
  (copies: VolumeCopyInput[]) =>
    planRemoval(stateOf([{}, { node: [aHolder(1, []), aHolder(2, copies)] }]), "data", "copy2"),
  {
    "is refused for the last one": [[{ state: "COPY_ASIDE" }], refused(/service db names it/)],
  },
);
