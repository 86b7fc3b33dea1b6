import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import { policyLabel } from "../../../../../src/api/syntax/volume-labels.ts";
import { must } from "../../../../../src/base/assert.ts";
import type { RepositoryStatusInput } from "../../../../../src/gen/skep/RepositoryStatus.ts";
import type { RestoreVolumeRequest } from "../../../../../src/gen/skep/RestoreVolumeRequest.ts";
import type { VerifyReportInput } from "../../../../../src/gen/skep/VerifyReport.ts";
import type { VerifyRunInput } from "../../../../../src/gen/skep/VerifyRun.ts";
import type {
  VolumeBackups,
  VolumeBackupsInput,
} from "../../../../../src/gen/skep/VolumeBackups.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import {
  backupStatus,
  requestBackup,
  requestRestore,
} from "../../../../../src/platform/backups/manager/backup-requests.ts";
import { withoutBackoff } from "../../../../../src/platform/backups/manager/checks/compare.ts";
import { scanIntervalMs } from "../../../../../src/platform/backups/manager/checks/scan-schedule.ts";
import { requestVerify } from "../../../../../src/platform/backups/manager/verify/verification.ts";
import { verifyReconciler } from "../../../../../src/platform/backups/manager/verify/verify-reconciler.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWithData,
} from "../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../support/tables.ts";

const context = { nowMs: 5_000, newId: () => "new" };
const snapshotId = "a".repeat(64);
const saving = (backups: VolumeBackupsInput) => ({ volume: [aVolume({ backups })] });
const noRepository = { cluster: [aCluster()] };

table(
  "a request for a backup",
  (given: State) => requestBackup(stateWithData(given), "data", context.newId),
  {
    "gets an id": [{}, "new"],
    "joins one that waits": [saving({ requestedId: "old" }), "old"],
    "needs a repository": [noRepository, refused(/cannot be backed up/)],
    "needs the volume": [{ volume: [], node: [] }, refused(/no node has a volume/)],
    "is refused for a node's own": [{ volume: [] }, refused(/policy is local/)],
    "is refused for a cache": [
      { volume: [aVolume({ labels: { [policyLabel]: "cache" } })] },
      refused(/policy is cache/),
    ],
  },
);

table("the status of backups", (given: State) => backupStatus(stateWithData(given), "data"), {
  "is empty at first": [{}, having({ report: null, hostname: "", nextAt: null })],
  "names the node of a run": [
    saving({ run: { id: "b", nodeId: "node1" } }),
    having({ hostname: "host1", report: null }),
  ],
  "has the next time": [
    {
      volume: [
        aVolume({
          labels: { "skep.backup": "@daily" },
          users: [{ service: "db", isCurrent: true }],
        }),
      ],
    },
    having({ nextAt: { nanos: 0 } }),
  ],
});

table(
  "a request for a restore",
  ([request, given]: [Partial<RestoreVolumeRequest>, State]) => {
    const tx = stateWithData(given);
    requestRestore(
      tx,
      partOf({ ref: "data", snapshotId, diskBytes: 0, companions: [], ...request }),
      tx.get("node", "node1"),
      context,
    );
    return tx.get("volume", "data");
  },
  {
    "needs a valid name": [[{ ref: "a b" }, {}], refused(/not valid/)],
    "needs a whole id": [[{ snapshotId: "abc" }, {}], refused(/not valid/)],
    "needs a repository": [[{}, noRepository], refused(/repository/)],
    "returns a removed volume to its stack": [
      [{ stack: "shop" }, { volume: [], node: [aHolder(1, [])] }],
      having({ owner: { stack: "shop" }, transfer: { snapshotId } }),
    ],
    "gives no stack a volume that exists": [[{ stack: "shop" }, {}], having({ owner: undefined })],
    "gives no stack the volume of another": [
      [{ stack: "shop" }, { volume: [aVolume({ home: null, labels: { [stackLabel]: "blog" } })] }],
      having({ labels: { [stackLabel]: "blog" } }),
    ],
  },
);

const verifying = (run: VerifyRunInput = {}) =>
  saving({ verification: { run: { id: "v", snapshotId, nodeId: "node1", ...run } } });
const volumes = aHolder(1).description?.volumes;
const reported = (report: VerifyReportInput) => ({
  node: [aHost(1, { volumes: { ...volumes, verified: { reports: [{ id: "v", ...report }] } } })],
});

table(
  "a request to verify a backup",
  (given: State) => requestVerify(stateWithData(given), { ref: "data", snapshotId }, "new"),
  {
    "begins a run": [{}, "new"],
    "joins that of the same backup": [verifying(), "v"],
    "waits for that of another": [
      verifying({ snapshotId: "b" }),
      refused(/backup b is being verified/),
    ],
    "needs a repository": [noRepository, refused(/repository/)],
  },
);

table(
  "a run that verifies a backup",
  (given: State) => {
    const tx = stateWithData({ ...verifying(), ...given });
    for (const key of verifyReconciler.allKeys(tx))
      for (const change of verifyReconciler.reconcile(tx, key, context).changes) change(tx);
    return tx.get("volume", "data")?.backups?.verification;
  },
  {
    "waits for its own report": [reported({ id: "other" }), having({ run: { id: "v" } })],
    succeeds: [reported({}), having({ run: null, verifiedAt: { seconds: 5 } })],
    "finds a fault": [
      reported({ failure: "torn", isFaulty: true }),
      having({ verifiedAt: null, fault: /is faulty: torn/ }),
    ],
    "blames the backup for no other failure": [
      reported({ failure: "full" }),
      having({ run: null, fault: "" }),
    ],
    "ends when the volume has moved": [
      verifying({ nodeId: "node2" }),
      having({ last: { failure: /has moved/ } }),
    ],
  },
);

const sound = must(aVolume({ backups: {} }).backups, "the backups");

table(
  "a backup that is retried at once",
  (backups: VolumeBackups) => withoutBackoff(backups) === backups,
  {
    "is written after a failure": [{ ...sound, failedAt: toTimestamp(1) }, false],
    "causes no write otherwise": [sound, true],
  },
);

const bucket = (status: RepositoryStatusInput = {}) => ({
  cluster: [aCluster({ repository: { spec: { location: "s3:https://s3.test/b" }, status } })],
});

table(
  "the minutes between surveys",
  ([given, hasFailed = false]: [State, boolean?]) =>
    scanIntervalMs(stateWithData(given), hasFailed) / 60_000,
  {
    "without a repository": [[noRepository], 1],
    "of a folder": [[{}], 1],
    "of a bucket": [[bucket()], 120],
    "after a failed survey": [[bucket(), true], 1],
    "after a failed backup": [[bucket({ backupError: "x" })], 1],
    "while backups expire": [[{ ...bucket(), ...saving({ expiry: {} }) }], 10],
    "if the bucket refuses that": [[{ ...bucket(), ...saving({ expiry: { error: "x" } }) }], 120],
    "if damage forbids it": [[{ ...bucket({ damage: {} }), ...saving({ expiry: {} }) }], 120],
  },
);
