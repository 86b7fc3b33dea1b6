import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import type { VolumeBackupsInput } from "../../../../../src/gen/skep/VolumeBackups.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { backupCommandFor } from "../../../../../src/platform/backups/manager/backup-command.ts";
import { planBackup } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import { planBackupGroup } from "../../../../../src/platform/backups/manager/plan-group.ts";
import { aHost, aVolume, stateWithData } from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  aVolumeNamed,
  leaderContext,
  usedBy,
} from "../../storage/manager/volumes/mounting-services.ts";

const midnightMs = Date.parse("2026-03-01T00:00Z");
const hourMs = 3_600_000;
const limited = (pause: string): VolumeInput => ({
  labels: { "skep.backup": "@daily", ...(pause && { "skep.backup.max-pause": pause }) },
});

interface Given {
  readonly backups?: VolumeBackupsInput;
  readonly hoursLater?: number;
  /** The limits of the volume and of the log that is written with it. */
  readonly limits?: readonly [string, string];
}

table(
  "the seconds for which the next attempt of a failed daily backup may pause",
  ({ backups, hoursLater = 1, limits = ["", ""] }: Given) => {
    const at = toTimestamp(midnightMs);
    const failed = { triedAt: at, failedAt: at, failures: 1, ...backups };
    const data = aVolume({ ...usedBy("db"), ...limited(limits[0]), backups: failed });
    const log = aVolumeNamed("log", { ...usedBy("db"), ...limited(limits[1]), backups: failed });
    const service = [aMounter("db", ["data", "log:/log"])];
    const view = stateWithData({ service, node: [aHolderOf(["log"])], volume: [data, log] });
    const context = { ...leaderContext, nowMs: midnightMs + hoursLater * hourMs };
    return planBackupGroup(view, data, context).map(
      (volume) => (backupCommandFor(view, volume, "node1").backup?.maxPauseMs ?? Number.NaN) / 1000,
    );
  },
  {
    "are all if it failed before its pause": [{}, [30, 30]],
    "are what is left": [{ backups: { pausedMs: 15_000 } }, [15, 15]],
    "are none if less than half is left": [{ backups: { pausedMs: 15_001 } }, []],
    "are none either when the repository has returned": [
      { backups: { pausedMs: 30_000, failedAt: null } },
      [],
    ],
    "are all on the next day": [{ backups: { pausedMs: 30_000 }, hoursLater: 24 }, [30, 30]],
    "are all at a user's request": [{ backups: { pausedMs: 30_000, requestedId: "b" } }, [30, 30]],
    "grow with the limit": [{ backups: { pausedMs: 30_000 }, limits: ["5m", ""] }, [270, 270]],
    "follow the only limit that was set": [{ limits: ["", "2s"] }, [2, 2]],
    "follow the larger of two": [{ limits: ["2s", "1m"] }, [60, 60]],
  },
);

table(
  "the pause of earlier attempts",
  (report: { failure?: string; pauseMs?: number; result?: object }) => {
    const node = [aHost(1, { volumes: { backups: [{ id: "b", ...report }] } })];
    const backups = { run: { id: "b", nodeId: "node1", copyId: "copy1" }, pausedMs: 5 };
    return planBackup(stateWithData({ node }), aVolume({ backups }), leaderContext)?.pausedMs;
  },
  {
    "grows with a failure": [{ failure: "no", pauseMs: 2 }, 7],
    "stays if the node reports no pause": [{ failure: "no" }, 5],
    "is forgotten after a success": [{ result: {} }, undefined],
  },
);
