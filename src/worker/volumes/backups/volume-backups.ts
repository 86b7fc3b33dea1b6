import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { BackupOrder } from "../../../gen/skep/BackupOrder.ts";
import type { BackupPhase } from "../../../gen/skep/BackupPhase.ts";
import type { BackupReport } from "../../../gen/skep/BackupReport.ts";
import type { RepositoryAccess } from "../../../gen/skep/RepositoryAccess.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";
import { findProgram } from "../../../runtime/find-program.ts";
import type { PartReport, VolumePart } from "../orders/volume-part.ts";
import { type BackUpDeps, backUp, removeScratch } from "./back-up.ts";

/** Each report is a write to Raft. */
const progressEveryMs = 2_000;
const failureLengthMax = 600;

export interface VolumeBackupsDeps extends BackUpDeps {
  readonly reportNow: () => void;
  readonly log: Logger;
}

interface Job {
  readonly stop: AbortController;
  order: BackupOrder;
  report: BackupReport;
  reportedAtMs: number;
}

/** Carries out this node's BackupOrders, one at a time, so that there is at most one copy beside the volumes. */
export class VolumeBackups implements VolumePart {
  readonly #deps: VolumeBackupsDeps;
  readonly #jobs = new Map<string, Job>();
  #queue: Promise<void> = Promise.resolve();
  #hasRestic = true;

  constructor(deps: VolumeBackupsDeps) {
    this.#deps = deps;
  }

  async start(): Promise<void> {
    await this.#lookForRestic();
    this.#queue = removeScratch(this.#deps.copies).catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not remove the copy of a backup");
    });
  }

  follow(orders: readonly VolumeOrder[]): void {
    const wanted = new Set(orders.map(({ backup }) => backup?.id));
    for (const [id, job] of this.#jobs) {
      if (wanted.has(id)) continue;
      job.stop.abort();
      this.#jobs.delete(id);
    }
    for (const { id, name, backup: order, repository } of orders) {
      if (!order || !repository) continue;
      const known = this.#jobs.get(order.id);
      if (known !== undefined) {
        known.order = order;
        continue;
      }
      const begun = { phase: "BACKUP_QUEUED", doneBytes: 0, totalBytes: 0 } as const;
      const report = { id: order.id, ...begun, result: null, failure: "" };
      const job: Job = { stop: new AbortController(), order, report, reportedAtMs: 0 };
      this.#jobs.set(order.id, job);
      this.#queue = this.#queue.then(() => this.#run(job, { id, name }, repository));
    }
  }

  report(): PartReport {
    void this.#lookForRestic();
    const backups = [...this.#jobs.values()].map(({ report }) => report);
    return { backups, missingPrograms: this.#hasRestic ? [] : ["restic"] };
  }

  async stop(): Promise<void> {
    this.follow([]);
    await this.#queue;
  }

  async #run(job: Job, volume: { id: string; name: string }, access: RepositoryAccess) {
    const { log, reportNow } = this.#deps;
    const { signal } = job.stop;
    if (signal.aborted) return;
    const onProgress = (phase: BackupPhase, done = 0, total = 0) =>
      this.#progress(job, phase, done, total);
    try {
      const request = { volume, access, order: () => job.order, onProgress, signal };
      const result = await backUp(request, this.#deps);
      job.report = { ...job.report, result };
      const { snapshotId, pauseMs } = result;
      log.info({ volume: volume.id, snapshotId, pauseMs }, "backed up a volume");
    } catch (error) {
      if (signal.aborted) return;
      const failure = errorMessage(error).slice(0, failureLengthMax) || "it failed";
      job.report = { ...job.report, failure };
      log.warn({ volume: volume.id, err: failure }, "could not back up a volume");
    }
    reportNow();
  }

  #progress(job: Job, phase: BackupPhase, doneBytes: number, totalBytes: number): void {
    const nowMs = this.#deps.clock.monotonic();
    if (phase === job.report.phase && nowMs - job.reportedAtMs < progressEveryMs) return;
    job.reportedAtMs = nowMs;
    job.report = { ...job.report, phase, doneBytes, totalBytes };
    this.#deps.reportNow();
  }

  async #lookForRestic(): Promise<void> {
    this.#hasRestic = await findProgram("restic").then(Boolean, () => false);
  }
}
