import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import { backupLabels } from "../../../../../src/api/syntax/volume-labels.ts";
import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import { requestRestore } from "../../../../../src/platform/backups/manager/backup-requests.ts";
import { planBackupGroup } from "../../../../../src/platform/backups/manager/plan-group.ts";
import { restoreTarget } from "../../../../../src/platform/backups/manager/restore-target.ts";
import { linkedVolumesOf } from "../../../../../src/platform/storage/manager/volumes/linked-volumes.ts";
import { aHolder } from "../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../support/tables.ts";
import {
  aMounter,
  leaderContext,
  ofShop,
  usedBy,
  volumeIn,
} from "../../storage/manager/volumes/mounting-services.ts";
import {
  ofData,
  orphaned,
  running,
  stateOf,
  visiting,
  withLog,
} from "../../storage/manager/volumes/used-volumes.ts";

const saved = (ref: string) => ({ ref, snapshotId: "a".repeat(64), diskBytes: 0 });
const restoring = (companions: string[], alone = false) =>
  ofData(
    (tx) =>
      requestRestore(
        tx,
        partOf({ ...saved("data"), companions: companions.map(saved), alone }),
        undefined,
        leaderContext,
      ).volumeIds,
  );

table("the restore of a backup with three volumes", restoring(["old", "log"]), {
  "includes those that a task still writes together": [
    [{}, withLog()],
    ["data", "log"],
  ],
  "includes all once the stack is removed": [
    [{}, withLog({}, { service: [] })],
    ["data", "old", "log"],
  ],
  "then spares one that is in use": [
    [usedBy(), withLog()],
    ["data", "old"],
  ],
});

table("the restore of a backup with one volume", restoring([]), {
  "is refused if a task writes another with it": [
    [{}, withLog()],
    refused(/volume log, which this backup does not have/),
  ],
  "passes if that has no data": [[{}, withLog({ home: null })], ["data"]],
  "passes if that wants no backups": [
    [{}, withLog({ labels: { [backupLabels.schedule]: "off" } })],
    ["data"],
  ],
});

table("a restore with --alone", restoring(["log"], true), {
  "spares the other volumes": [[{}, withLog()], ["data"]],
});

const ofGuest = usedBy("blog_db");
const companions = ofData((tx, data) =>
  (["mounted", "written"] as const).filter((use) => linkedVolumesOf(tx, data, use).length > 0),
);

table("a task's second volume counts as", companions, {
  "written if both are its own": [
    [{}, withLog()],
    ["mounted", "written"],
  ],
  "only mounted if it is read-only": [
    [{}, withLog({}, running(aMounter("db", ["data", "log:/log:ro"])))],
    ["mounted"],
  ],
  "only mounted if it is another stack's": [visiting(), ["mounted"]],
  "only mounted if the first is another stack's": [
    visiting({ ...ofGuest, labels: {} }, {}, { labels: ofShop }),
    ["mounted"],
  ],
  "written if both are inherited from one stack": [
    visiting(ofGuest, {}, { labels: ofShop }),
    ["mounted", "written"],
  ],
  "only mounted while that stack uses it": [visiting({}, {}, { labels: ofShop }), ["mounted"]],
  "only mounted if they are inherited from two": [
    visiting(ofGuest, {}, { labels: { [stackLabel]: "wiki" } }),
    ["mounted"],
  ],
});

const equal = { node: [2, 1, 3].map((n) => aHolder(n, [])) };

table(
  "the node for a volume without a home",
  ofData(
    (tx, data) => restoreTarget(tx, data, { kind: "TRANSFER_RESTORE", diskBytes: 0 }, undefined).id,
  ),
  {
    "has the lowest id of equal ones": [[{ home: null }, equal], "node1"],
    "suits a guest if possible": [orphaned({ home: null }, { on: 3 }, equal), "node3"],
  },
);

table(
  "a backup that is too large",
  ([volume, nodeId]: [VolumeInput, string]) => {
    const view = stateOf([volume]);
    return restoreTarget(
      view,
      volumeIn(view),
      { kind: "TRANSFER_RESTORE", diskBytes: 2 ** 40 },
      view.get("node", nodeId),
    );
  },
  {
    "for the home suggests another node": [[{}, ""], refused(/--node chooses another node$/)],
    "for a chosen node suggests nothing": [[{}, "node2"], refused(/the backup needs [^;]+$/)],
    "for all nodes suggests nothing": [[{ home: null }, ""], refused(/the backup needs [^;]+$/)],
  },
);

const run = { id: "b", nodeId: "node1", copyId: "copy1" };
const joint = { backups: { run: { ...run, group: { id: "g", volumeIds: ["data", "log"] } } } };

table(
  "the backups of two volumes",
  ofData((tx, data) => planBackupGroup(tx, data, leaderContext).map(({ backups }) => backups)),
  {
    "begin under the ids of their requests": [
      [{ backups: { requestedId: "a" } }, withLog({ backups: { requestedId: "b" } })],
      having([{ run: { id: "a" } }, { run: { id: "b" } }]),
    ],
    "go on while both run": [[joint, withLog(joint)], []],
    "begin again if one has ended": [[joint, withLog()], having([{ run: null, requestedId: "b" }])],
    "leave one alone that began by itself": [[{ backups: { run } }, withLog()], []],
  },
);
