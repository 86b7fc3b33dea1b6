import assert from "node:assert/strict";
import type { VolumeBackups } from "../../../src/gen/skep/VolumeBackups.ts";
import { withRestored } from "../../../src/model/backups/abandoned-runs.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { noBackups } from "../../../src/platform/backups/manager/plan-backup.ts";
import {
  isLateAmong,
  lateRunsOf,
  withAbandoned,
  withoutSettled,
} from "../../../src/platform/backups/model/late-backups.ts";
import { aVolume } from "../../support/fakes/states.ts";
import { table } from "../../support/tables.ts";

const dayMs = 86_400_000;
const result = { snapshotId: "b", at: toTimestamp(1_000), pauseMs: 0, warning: "" };
const abandoned = withAbandoned({ ...noBackups, result }, "old", 3_000);

table(
  "the late backups among those of the old data at 1 s and 2 s, and of the new data at 5 s",
  ([backups, dataId]: [VolumeBackups, string]) => {
    const runs = lateRunsOf({ ...aVolume({ home: { dataId } }), backups });
    const listed = [
      { dataId: "old", timeMs: 1_000 },
      { dataId: "old", timeMs: 2_000 },
      { dataId: "new", timeMs: 5_000 },
    ];
    return listed.filter((backup) => isLateAmong(runs, backup)).map(({ timeMs }) => timeMs);
  },
  {
    "are those that the leader never learned of": [[abandoned, "new"], [2_000]],
    "are none while the volume has the old data": [[abandoned, "old"], []],
    "are none if no backup was given up": [[{ ...noBackups, result }, "new"], []],
    "exclude the one that was restored": [[withRestored(abandoned, toTimestamp(2_000)), "new"], []],
    "are none if the host returned and made a backup": [
      [withoutSettled(abandoned, "old", 4_000), "new"],
      [],
    ],
    "stay late after a backup of the new data": [
      [withoutSettled(abandoned, "new", 29 * dayMs), "new"],
      [2_000],
    ],
    "become ordinary after 30 days": [[withoutSettled(abandoned, "new", 31 * dayMs), "new"], []],
  },
);

it("records the first abandoned backup of each data", () => {
  assert.equal(withAbandoned(abandoned, "old", 9_000), abandoned);
});
