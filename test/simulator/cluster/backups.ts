import type { BackupReport } from "../../../src/gen/skep/BackupReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import {
  type CommandWithBackup,
  groupBackupCommands,
} from "../../../src/platform/backups/worker/command-groups.ts";
import { reachesRepository, repositoryHost } from "./repository.ts";
import type { TransferNode, TransferSurroundings } from "./transfers.ts";
import type { SimCopy } from "./volume-oracle.ts";

/** The steps of a backup, in their order. */
export const backupSteps = ["live pass", "frozen pass", "upload", "end of the upload"] as const;

interface Job {
  readonly orders: readonly CommandWithBackup[];
  step: (typeof backupSteps)[number] | "queued" | "failed";
  sinceMs: number;
  /** The copies as they were when the frozen pass began. */
  instant: readonly SimCopy[];
  reports: readonly BackupReport[];
}

/** An upload fails after this time without the repository. */
const silenceMaxMs = 20_000;

/** The backups that one process of a simulated daemon makes, one group at a time. */
export class SimBackups {
  readonly #node: TransferNode;
  readonly #world: TransferSurroundings;
  readonly #jobs = new Map<string, Job>();

  constructor(node: TransferNode, world: TransferSurroundings) {
    this.#node = node;
    this.#world = world;
  }

  reports(): BackupReport[] {
    return [...this.#jobs.values()].flatMap(({ reports }) => reports);
  }

  /** Whether the copy is in one of these steps. */
  has({ id }: SimCopy, ...steps: Job["step"][]): boolean {
    return [...this.#jobs.values()].some(
      ({ step, orders }) => steps.includes(step) && orders.some((one) => one.backup.copyId === id),
    );
  }

  step(all: readonly VolumeOrder[]): void {
    const groups = groupBackupCommands(all);
    for (const key of this.#jobs.keys()) if (!groups.has(key)) this.#jobs.delete(key);
    for (const [key, orders] of groups) {
      if (this.#jobs.has(key)) continue;
      const begun = {
        phase: "BACKUP_QUEUED",
        doneBytes: 0,
        totalBytes: 0,
        result: null,
        failure: "",
      } as const;
      const reports = orders.map(({ backup }) => ({ id: backup.id, ...begun }));
      this.#jobs.set(key, { orders, step: "queued", sinceMs: 0, instant: [], reports });
    }
    const job = [...this.#jobs.values()].find(
      ({ step }) => step !== "failed" && step !== "end of the upload",
    );
    const failure = job && this.#advance(job);
    if (job === undefined || failure === undefined) return;
    this.#world.count("backup failed");
    job.step = "failed";
    job.reports = job.reports.map((one) => ({ ...one, failure }));
  }

  /** Returns why the backup has failed, if it has. */
  #advance(job: Job): string | undefined {
    const { timeline, random, oracle } = this.#world;
    const node = this.#node;
    if (job.step === "upload") return this.#upload(job);
    const copies = job.orders.flatMap(({ backup }) => node.find(backup.copyId) ?? []);
    if (copies.filter(({ state }) => state === "COPY_ACTIVE").length < job.orders.length) {
      return "the data was replaced or removed meanwhile";
    }
    if (node.isFull) return "the disk is nearly full";
    if (job.step === "queued") return this.#enter(job, "live pass", { phase: "BACKUP_COPYING" });
    const limitMs = Math.max(...job.orders.map(({ backup }) => backup.maxPauseMs));
    if (job.step === "frozen pass" && timeline.nowMs - job.sinceMs > limitMs) return "too slow";
    if (random.float() < 0.6) return undefined;
    if (job.step === "live pass") {
      job.instant = copies.map((copy) => ({ ...copy }));
      return this.#enter(job, "frozen pass", {});
    }
    for (const copy of job.instant) oracle.checkInstant(node.name, copy);
    return this.#enter(job, "upload", { phase: "BACKUP_UPLOADING" });
  }

  #upload(job: Job): string | undefined {
    const { timeline, random, network, repository } = this.#world;
    if (!reachesRepository(network, this.#node.name)) {
      return timeline.nowMs - job.sinceMs > silenceMaxMs ? "it cannot be reached" : undefined;
    }
    if (random.float() < 0.6) return undefined;
    const ids = repository.save(job.instant);
    const facts = { at: toTimestamp(job.sinceMs), pauseMs: 0, warning: "" };
    job.reports = job.reports.map((one, index) => ({
      ...one,
      result: { ...facts, snapshotId: ids[index] ?? "" },
    }));
    if (ids.length > 1) this.#world.count("volumes saved together");
    return this.#enter(job, "end of the upload", {});
  }

  #enter(job: Job, step: Job["step"], change: Partial<BackupReport>): undefined {
    job.step = step;
    job.sinceMs = this.#world.timeline.nowMs;
    job.reports = job.reports.map((one) => ({ ...one, ...change }));
    this.#world.reached(step, repositoryHost, this.#node.name);
  }
}
