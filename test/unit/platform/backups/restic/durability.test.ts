import { Maintenance } from "../../../../../src/platform/backups/restic/maintenance.ts";
import { durableChanges } from "../../../../support/disks/durable-changes.ts";
import { readFiles, writeFiles } from "../../../../support/folders.ts";
import { partOf } from "../../../../support/tables.ts";

durableChanges("the repair of a folder repository", {
  "keeps a corrupt pack, and rebuilds the index only once that is out of use": {
    given: (location) => writeFiles(location, { "data/ab/ab1": "corrupt" }),
    change(location, acknowledge) {
      const runShort = async () => "restic 0.14.0";
      const rebuildIndex = async () => acknowledge() as never;
      const maintenance = new Maintenance(partOf({ runShort, runWithLock: rebuildIndex }), "");
      return maintenance.dropFiles(partOf({ location }), ["data/ab/ab1"], partOf({}));
    },
    read: readFiles,
    states: [{ "data/ab/ab1": "corrupt" }, { "damaged/ab1": "corrupt" }],
  },
});
