import { backupLabels } from "../../../../../src/api/syntax/volume-labels.ts";
import type { BackupReportInput } from "../../../../../src/gen/skep/BackupReport.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import type { VolumeBackupsInput } from "../../../../../src/gen/skep/VolumeBackups.ts";
import { backupCommandFor } from "../../../../../src/platform/backups/manager/backup-command.ts";
import { backupReconciler } from "../../../../../src/platform/backups/manager/backup-reconciler.ts";
import { planBackup } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import { planBackupGroup } from "../../../../../src/platform/backups/manager/plan-group.ts";
import { restoreTarget } from "../../../../../src/platform/backups/manager/restore-target.ts";
import {
  isScheduleSuspended,
  markIfUnused,
} from "../../../../../src/platform/backups/manager/suspended-schedule.ts";
import { verifyReconciler } from "../../../../../src/platform/backups/manager/verify/verify-reconciler.ts";
import { volumeReconciler } from "../../../../../src/platform/storage/manager/volumes/volume-reconciler.ts";
import type { StoreEvent } from "../../../../../src/store/objects.ts";
import type { Reconciler } from "../../../../../src/store/reconcile-loop.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../support/fakes/states.ts";
import { having, type Parts, partOf, table } from "../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  aMove,
  aTaskOf,
  aVolumeNamed,
  homeOn,
  leaderContext,
  usedBy,
} from "../../storage/manager/volumes/mounting-services.ts";

const run = { id: "b", nodeId: "node1", copyId: "copy1" };
const reporting = (report: BackupReportInput) => ({
  node: [aHost(1, { volumes: { backups: [{ id: "b", ...report }] } })],
});
const fails = (error: RegExp) => having({ run: null, failures: 1, error });
const final = { ...aMove, stage: "STAGE_FINAL" } as const;

table(
  "a running backup",
  ([own, given]: [VolumeInput, State?]) =>
    planBackup(stateWithData(given), aVolume({ backups: { run }, ...own }), leaderContext),
  {
    "goes on": [[{}], undefined],
    "records its instant by the leader's clock for automatic restores": [
      [
        { backups: { run: { ...run, dataId: "copy1" }, triedAt: { seconds: 100 } } },
        reporting({ result: { snapshotId: "s", at: { seconds: 7 }, capturedAfterMs: 2_000 } }),
      ],
      having({ restorePoint: { snapshotId: "s", capturedAt: { seconds: 102 } } }),
    ],
    "records none for data that was replaced during the upload": [
      [
        { backups: { run: { ...run, dataId: "earlier" } } },
        reporting({ result: { capturedAfterMs: 2_000 } }),
      ],
      having({ run: null, restorePoint: undefined }),
    ],
    "fails without its node": [[{}, { node: [] }], fails(/node was removed/)],
    "fails if that reports no volumes": [[{}, { node: [aHost(1)] }], fails(/went down/)],
    "fails without a repository": [[{}, { cluster: [aCluster()] }], fails(/repository/)],
    "fails on outdated data": [
      [{ home: { ...homeOn(1), generation: 5 } }, { node: [aHolder(1, [{ generation: 1 }])] }],
      fails(/older data/),
    ],
    "fails if the data is removed while it is copied": [
      [{ home: null }, reporting({ phase: "BACKUP_COPYING" })],
      fails(/replaced or removed/),
    ],
    "begins again after a move": [
      [{ transfer: final }],
      having({ run: null, requestedId: "b", failures: 0 }),
    ],
    "then gives way to a later request": [
      [{ transfer: final, backups: { run, requestedId: "next" } }],
      having({ requestedId: "next" }),
    ],
    "makes up for a loss before its start": [
      [{ backups: { run, missing: {} } }, reporting({ result: {} })],
      having({ run: null, missing: undefined }),
    ],
    "does not for a loss during its run": [
      [{ backups: { run, missing: { runId: "b" } } }, reporting({ result: {} })],
      having({ missing: { runId: "b" } }),
    ],
  },
);

const db = aMounter("db", ["data", "log:/log"]);
const off = { labels: { [backupLabels.schedule]: "off" } };
const alone = having([{ backups: { run: { id: "b", group: undefined } } }]);
const together = (second: string) =>
  having(
    ["b", second].map((id) => ({
      backups: { requestedId: "", run: { id, group: { volumeIds: ["data", "log"] } } },
    })),
  );
const grouped = { ...run, group: { id: "g", volumeIds: ["data", "log"] } };

table(
  "the backup of a volume that is written with a log",
  ([log, own, given]: [VolumeInput, VolumeInput?, State?]) => {
    const data = aVolume({ ...usedBy("db"), backups: { requestedId: "b" }, ...own });
    return planBackupGroup(
      stateWithData({
        service: [db],
        node: [aHolderOf(["log"])],
        volume: [data, aVolumeNamed("log", { ...usedBy("db"), ...log })],
        ...given,
      }),
      data,
      leaderContext,
    );
  },
  {
    "includes the log": [[{}], together("new")],
    "answers the log's own request": [[{ backups: { requestedId: "own" } }], together("own")],
    "waits for the log's running backup": [[{ backups: { run } }], []],
    "waits for the log's copy to be recorded": [[{ home: homeOn(1, "") }], []],
    "omits a log without a copy": [[{ home: homeOn(1, "") }, {}, { node: [aHolder(1)] }], alone],
    "omits a log that is not recorded as the service's": [[usedBy()], alone],
    "omits a log on another node": [[{ home: homeOn(2) }], alone],
    "omits a log whose backups are off": [[off], alone],
    "includes it if both are off": [[off, off], together("new")],
    "omits the log if the volume is only read": [
      [{}, {}, { service: [aMounter("db", ["data:/data:ro", "log:/log"])] }],
      alone,
    ],
    "fails if the log is lost": [
      [{}, {}, { node: [aHolder(1)] }],
      having([{ backups: fails(/log must be saved with it/) }]),
    ],
    "fails if it has no data itself": [
      [{}, { home: null }],
      having([{ backups: fails(/no data yet/) }]),
    ],
    "begins again if the log's has ended": [
      [{}, { backups: { run: grouped } }],
      having([{ backups: { run: null, requestedId: "b" } }]),
    ],
    "then gives way to a later request": [
      [{}, { backups: { run: grouped, requestedId: "next" } }],
      having([{ backups: { requestedId: "next" } }]),
    ],
    "no longer counts as that of an unused volume": [
      [{}, { backups: { run: { ...run, unusedState: "copy1 0" } } }],
      having([{ backups: { run: { unusedState: "" } } }]),
    ],
  },
);

table(
  "a volume without services counts as unused",
  (given: State) => "unusedState" in markIfUnused(stateWithData(given), aVolume()),
  {
    "if nothing has it": [{}, true],
    "not with a task": [{ task: [aTaskOf(db)] }, false],
    "not with a container": [{ node: [aHolder(1, [{ containers: ["c"] }])] }, false],
  },
);

table(
  "the schedule of an unused volume rests",
  (failures: number) =>
    isScheduleSuspended(aVolume({ backups: { unusedState: "copy1 0", failures } })),
  {
    "after a backup": [0, true],
    "not after a failure": [1, false],
  },
);

const verification = { run: { id: "v", nodeId: "node1" } };

table(
  "a node's order for backups",
  ([backups, node]: [VolumeBackupsInput, Node]) => {
    const volume = aVolume({ backups, labels: { [backupLabels.keep]: "7" } });
    return backupCommandFor(stateWithData({ volume: [volume], node: [node] }), volume, node.id);
  },
  {
    "lets old backups expire": [[{ run }, aHolder(1)], having({ backup: { keep: "7" } })],
    "names the last backup as the parent": [
      [{ run, result: { snapshotId: "s" } }, aHolder(1)],
      having({ backup: { parentSnapshotId: "s" } }),
    ],
    "names no parent after a loss": [
      [{ run, result: { snapshotId: "s" }, missing: {} }, aHolder(1)],
      having({ backup: { parentSnapshotId: "" } }),
    ],
    "names no parent after a failed verification": [
      [{ run, result: { snapshotId: "s" }, verification: { fault: "differs" } }, aHolder(1)],
      having({ backup: { parentSnapshotId: "" } }),
    ],
    "lets none expire during a verification": [
      [{ run, verification }, aHolder(1)],
      having({ backup: { keep: "" } }),
    ],
    "has the keys for a verification": [
      [{ verification }, aHolder(1)],
      having({ verify: { id: "v" }, repository: { repositoryId: "r" } }),
    ],
    "has no keys for another node's work": [[{ run, verification }, aHolder(2)], { backup: null }],
  },
);

const watched = [
  aVolume(),
  aVolumeNamed("lost", { backups: { missing: {} } }),
  aVolumeNamed("moved", { home: homeOn(2), backups: { run } }),
  aVolumeNamed("verified", { backups: { verification } }),
];

table(
  "an event wakes",
  ([loop, event]: [Reconciler, Parts<StoreEvent>]) => [
    ...loop.keysOf(partOf<StoreEvent>(event), stateWith({ volume: watched })),
  ],
  {
    "the backups that are due or run on its node": [
      [backupReconciler, { table: "node", object: { id: "node1" } }],
      ["lost", "moved"],
    ],
    "no backups of other nodes": [
      [backupReconciler, { table: "node", object: { id: "node3" } }],
      [],
    ],
    "the verifications that run": [[verifyReconciler, { table: "node" }], ["verified"]],
    "the verification of its volume": [
      [verifyReconciler, { table: "volume", object: { id: "data", backups: { verification } } }],
      ["data"],
    ],
    "none for a volume without one": [
      [verifyReconciler, { table: "volume", object: { id: "data" } }],
      [],
    ],
  },
);

table(
  "a removed volume needs nothing",
  ([loop, key]: [Reconciler, string]) => loop.reconcile(stateWith(), key, leaderContext).changes,
  {
    "of backups": [[backupReconciler, "data"], []],
    "of verifications": [[verifyReconciler, "data"], []],
    "of moves": [[volumeReconciler, "volume/data"], []],
  },
);

const roomy = aHost(3, { volumes: { freeBytes: 2 ** 31 } });

table(
  "a removed volume is restored",
  (node: Node[]) =>
    restoreTarget(
      stateWithData({ node }),
      aVolumeNamed("log", { home: null }),
      { kind: "TRANSFER_RESTORE", diskBytes: 1 },
      undefined,
    ).id,
  {
    "on the node with the fewest volumes": [[aHolder(1), aHolder(2, [])], "node2"],
    "then on that with most room": [[aHolder(2, []), roomy], "node3"],
  },
);
