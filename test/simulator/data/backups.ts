import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import type { BackupReport } from "../../../src/gen/skep/BackupReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import type { VolumeBackup } from "../../../src/model/backups/backup-series.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import type { OrderWithBackup } from "../../../src/platform/worker/volumes/backups/ordered-groups.ts";
import { orderedGroups } from "../../../src/platform/worker/volumes/backups/ordered-groups.ts";
import type { VolumeAgent } from "../../../src/platform/worker/volumes/orders/volume-agent.ts";
import type {
  PartReport,
  VolumePart,
} from "../../../src/platform/worker/volumes/orders/volume-part.ts";
import { runCommand } from "./stand-ins/commands.ts";

/** Stands in for restic's. Each backup is the subfolder with its id. */
export interface FolderRepository {
  readonly folder: string;
  readonly backups: VolumeBackup[];
}

/** Makes backups by local copies, during which the simulated time stands still. */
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
      [...orderedGroups(orders)].map(([key, group]) => [
        key,
        this.#reports.get(key) ?? group.map((order) => this.#save(key, order)),
      ]),
    );
  }

  report(): PartReport {
    return { backups: [...this.#reports.values()].flat() };
  }

  async stop(): Promise<void> {}

  #save(pair: string, { id: volumeId, name, backup }: OrderWithBackup): BackupReport {
    const { folder, backups } = this.#repository;
    const [id, timeMs] = [String(backups.length).padStart(64, "0"), this.#clock.now()];
    const companions = backup.group?.volumeIds.filter((one) => one !== volumeId) ?? [];
    const facts = { hostname: "", sizeBytes: 0, diskBytes: 0, isForeign: false };
    backups.push({ id, volumeId, pair, timeMs, companions, stack: backup.stack ?? "", ...facts });
    const { dataPath } = must(this.#agent.copies.underName(name), name);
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
