import { createHash } from "node:crypto";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import type { BackupReport } from "../../../src/gen/skep/BackupReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { parseRetention } from "../../../src/model/backups/retention.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { dataTags, receiptTags } from "../../../src/platform/backups/model/backup-series.ts";
import { expiredSnapshotIds } from "../../../src/platform/backups/model/expiry.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";
import type { CommandWithBackup } from "../../../src/platform/backups/worker/command-groups.ts";
import { groupBackupCommands } from "../../../src/platform/backups/worker/command-groups.ts";
import type { VolumeAgent } from "../../../src/platform/storage/worker/commands/volume-agent.ts";
import type {
  PartReport,
  VolumePart,
} from "../../../src/platform/storage/worker/commands/volume-part.ts";
import { completeListing } from "../../support/volumes/complete-listing.ts";
import { runCommand } from "./stand-ins/commands.ts";

/** Stands in for restic's. Each backup is the subfolder with its id. */
export interface FolderRepository {
  readonly folder: string;
  readonly snapshots: Snapshot[];
}

/** Makes backups by local copies, during which the simulated time stands still. The product's rules expire them. */
export class CopiedBackups implements VolumePart {
  readonly #agent: VolumeAgent;
  readonly #repository: FolderRepository;
  readonly #clock: Clock;
  #reports = new Map<string, BackupReport[]>();

  constructor(agent: VolumeAgent, repository: FolderRepository, clock: Clock) {
    this.#agent = agent;
    this.#repository = repository;
    this.#clock = clock;
  }

  follow(orders: readonly VolumeOrder[]): void {
    this.#reports = new Map(
      [...groupBackupCommands(orders)].map(([key, group]) => [
        key,
        this.#reports.get(key) ?? group.map((order) => this.#save(key, order)),
      ]),
    );
  }

  report(): PartReport {
    return { backups: [...this.#reports.values()].flat() };
  }

  async stop(): Promise<void> {}

  #expire(snapshotId: string, { keep, confirmedMs = 0 }: CommandWithBackup["backup"]): void {
    const { snapshots } = this.#repository;
    const retention = parseRetention(keep);
    if (retention === undefined) return;
    const expired = expiredSnapshotIds(completeListing(snapshots), {
      host: "",
      snapshotId,
      retention,
      confirmedMs,
    });
    snapshots.splice(0, Infinity, ...snapshots.filter(({ id }) => !expired.includes(id)));
  }

  #save(pair: string, { id: volumeId, name, backup }: CommandWithBackup): BackupReport {
    const { folder, snapshots } = this.#repository;
    const timeMs = this.#clock.now();
    const id = createHash("sha256").update(`${volumeId} ${timeMs}`).digest("hex");
    const companions = backup.group?.volumeIds.filter((other) => other !== volumeId) ?? [];
    const receipt = {
      hostname: "",
      sizeBytes: 0,
      diskBytes: 0,
      companions,
      stack: backup.stack ?? "",
    };
    const common = { timeMs, host: "", paths: [] };
    snapshots.push(
      { ...common, id, tags: dataTags(volumeId, pair) },
      { ...common, id: `receipt-${id}`, tags: receiptTags(volumeId, pair, receipt) },
    );
    this.#expire(id, backup);
    const { dataPath } = must(this.#agent.copies.activeCopy(name), name);
    void runCommand("cp", ["-a", dataPath, join(folder, id)]).then(() => this.#agent.reportNow());
    const result = { snapshotId: id, at: toTimestamp(timeMs), pauseMs: 0, warning: "" };
    return {
      id: backup.id,
      phase: "BACKUP_UPLOADING",
      doneBytes: 0,
      totalBytes: 0,
      result,
      failure: "",
    };
  }
}
