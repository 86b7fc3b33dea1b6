import { backupLabels } from "../../../../../src/api/syntax/volume-labels.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { backupReconciler } from "../../../../../src/platform/backups/manager/backup-reconciler.ts";
import { backupDueMsOf } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import type { StoreEvent } from "../../../../../src/store/objects.ts";
import { aCluster, aTask } from "../../../../support/fakes/builders.ts";
import { aVolume, stateWith } from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";
import { aVolumeNamed, leaderContext } from "../../storage/manager/volumes/mounting-services.ts";
import { db, ofData } from "../../storage/manager/volumes/used-volumes.ts";

const daily = { labels: { [backupLabels.schedule]: "@daily" } };
const volume = [
  aVolumeNamed("asked", { backups: { requestedId: "b" } }),
  aVolume(daily),
  aVolumeNamed("log"),
];
const kind = "update";

table(
  "the backup loop looks at requested and scheduled volumes",
  (event: StoreEvent) => [...backupReconciler.keysOf(event, stateWith({ volume }))],
  {
    "when a service changes": [{ kind, table: "service", object: db }, ["", "asked", "data"]],
    "when the cluster changes": [
      { kind, table: "cluster", object: aCluster() },
      ["", "asked", "data"],
    ],
    "not when a task changes": [{ kind, table: "task", object: aTask() }, []],
  },
);

const { nowMs } = leaderContext;
const triedAt = toTimestamp(nowMs);

table(
  "the backup loop",
  ofData((tx, { id }) => backupReconciler.reconcile(tx, id, leaderContext)),
  {
    "sets no timer without a schedule": [[{}], { changes: [] }],
    "sleeps until the next backup": [
      [{ ...daily, backups: { triedAt } }],
      { changes: [], wakeAtMs: Date.UTC(2023, 10, 15) },
    ],
  },
);

table(
  "a backup is due at once",
  ofData((tx, data) => backupDueMsOf(tx, data, nowMs)),
  {
    "if the time of its failure was cleared for a retry": [
      [{ ...daily, backups: { triedAt, failures: 1 } }],
      nowMs,
    ],
    "if its schedule cannot be read": [
      [{ labels: { [backupLabels.schedule]: "often" }, backups: { triedAt } }],
      nowMs,
    ],
  },
);
