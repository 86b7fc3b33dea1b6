import { must } from "../../../base/assert.ts";
import { sleep } from "../../../base/clock.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { BackupPhase } from "../../../gen/skep/BackupPhase.ts";
import type { BackupReport } from "../../../gen/skep/BackupReport.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";
import { findProgram } from "../../../runtime/find-program.ts";
import type {
  PartDeps,
  PartReport,
  VolumePart,
} from "../../storage/worker/commands/volume-part.ts";
import { SnapshotCache } from "../restic/snapshot-cache.ts";
import { type BackUpDeps, backUp } from "./back-up.ts";
import { BackupQueue } from "./backup-queue.ts";
import { Baselines } from "./baselines.ts";
import { type CommandWithBackup, groupBackupCommands } from "./command-groups.ts";

/** Progress is throttled, because each report is a write to Raft. */
const progressEveryMs = 2_000;
/** How often to recheck that restic is still installed. While it is missing, it is checked at every report. */
const resticCheckEveryMs = 60_000;
const failureLengthMax = 600;
/** Cleaning up after a backup of a million files must not delay a shutdown, so the next start does the rest. */
const cleanupWaitMs = 2_000;
const sweepEveryMs = 1_000;

type VolumeBackupsDeps = PartDeps &
  Omit<BackUpDeps, "baselines" | "snapshotCache"> & {
    /** Returns a check that the node's present session is still valid. */
    readonly sessionCheck: () => () => Promise<void>;
  };

interface Job {
  readonly stop: AbortController;
  /** By the id of the volume. */
  readonly commands: Map<string, CommandWithBackup>;
  /** One for each volume. They differ only in their ids and results. */
  reports: readonly BackupReport[];
  reportedAtMs: number;
  readonly receivedAtMs: number;
}

/** Runs this node's backup commands. */
export class VolumeBackups implements VolumePart {
  readonly #deps: VolumeBackupsDeps & BackUpDeps;
  readonly #stop = new AbortController();
  readonly #queue: BackupQueue;
  readonly #jobs = new Map<string, Job>();
  /** The end of each volume's last job, which may still be cleaning up after it was cancelled. */
  readonly #endings = new Map<string, Promise<void>>();
  #loaded: Promise<void> = Promise.resolve();
  #isSweeping = false;
  #nextResticCheckMs = 0;
  #hasRestic = true;

  constructor(deps: VolumeBackupsDeps) {
    const baselines = new Baselines({ ...deps, signal: this.#stop.signal });
    this.#deps = { ...deps, baselines, snapshotCache: new SnapshotCache() };
    this.#queue = new BackupQueue(deps.clock);
  }

  async start(): Promise<void> {
    await this.#checkResticInstalled();
    const { baselines, log } = this.#deps;
    this.#loaded = baselines.load().then(
      () => void this.#sweepBaselines(),
      (error) => log.warn({ err: errorMessage(error) }, "could not remove the copy of a backup"),
    );
  }

  follow(commands: readonly VolumeOrder[]): void {
    const groups = groupBackupCommands(commands);
    for (const [key, job] of this.#jobs) {
      if (groups.has(key)) continue;
      job.stop.abort();
      this.#jobs.delete(key);
    }
    for (const [key, group] of groups) {
      const job = this.#jobs.get(key) ?? this.#enqueue(key, group);
      for (const command of group) job.commands.set(command.id, command);
    }
  }

  report(): PartReport {
    if (this.#deps.clock.monotonic() >= this.#nextResticCheckMs) void this.#checkResticInstalled();
    const backups = [...this.#jobs.values()].flatMap(({ reports }) => reports);
    return { backups, missingPrograms: this.#hasRestic ? [] : ["restic"] };
  }

  async stop(): Promise<void> {
    this.follow([]);
    const timer = this.#deps.clock.setTimer(cleanupWaitMs, () => this.#stop.abort());
    await Promise.all([this.#loaded, ...this.#endings.values()]);
    timer.cancel();
    this.#stop.abort();
  }

  async #sweepBaselines(): Promise<void> {
    const { baselines, clock, log } = this.#deps;
    const { signal } = this.#stop;
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    while (!signal.aborted && !baselines.isEmpty) {
      try {
        await sleep(clock, sweepEveryMs, signal);
        await baselines.sweep();
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "a sweep of the backups' baselines was given up");
      }
    }
    this.#isSweeping = false;
  }

  #enqueue(key: string, group: readonly CommandWithBackup[]): Job {
    const initialReport = {
      phase: "BACKUP_QUEUED",
      doneBytes: 0,
      totalBytes: 0,
      result: null,
      failure: "",
    } as const;
    const reports = group.map(({ backup }) => ({ id: backup.id, ...initialReport }));
    const job: Job = {
      stop: new AbortController(),
      commands: new Map(),
      reports,
      reportedAtMs: 0,
      receivedAtMs: this.#deps.clock.monotonic(),
    };
    this.#jobs.set(key, job);
    const ending = Promise.all([this.#loaded, ...group.map(({ id }) => this.#endings.get(id))])
      .then(() => this.#run(job, group))
      .finally(() => {
        for (const { id } of group) if (this.#endings.get(id) === ending) this.#endings.delete(id);
        void this.#sweepBaselines();
      });
    for (const { id } of group) this.#endings.set(id, ending);
    return job;
  }

  async #run(job: Job, group: readonly CommandWithBackup[]): Promise<void> {
    const { log, reportNow } = this.#deps;
    const { signal } = job.stop;
    if (signal.aborted) return;
    const pause = { totalMs: 0, lastStartMs: job.receivedAtMs };
    const onProgress = (phase: BackupPhase, done = 0, total = 0) =>
      this.#reportProgress(job, phase, done, total);
    const members = group.map((initial) => ({
      volume: initial,
      command: () => (job.commands.get(initial.id) ?? initial).backup,
    }));
    const volume = group.map(({ id }) => id).join();
    const confirmSession = this.#deps.sessionCheck();
    try {
      const access = must(group[0]?.repository, "the repository of a backup");
      const results = await this.#queue.run(signal, (awaitTurn) =>
        backUp(
          { members, access, onProgress, awaitTurn, confirmSession, pause, signal },
          this.#deps,
        ),
      );
      const capturedAfterMs = Math.floor(pause.lastStartMs - job.receivedAtMs);
      job.reports = job.reports.map((report, index) => ({
        ...report,
        result: results[index] ? { ...results[index], capturedAfterMs } : null,
      }));
      const snapshotId = results.map((result) => result.snapshotId).join();
      log.info({ volume, snapshotId, pauseMs: results[0]?.pauseMs }, "backed up a volume");
    } catch (error) {
      if (signal.aborted) return;
      const failure = errorMessage(error).slice(0, failureLengthMax) || "it failed";
      job.reports = job.reports.map((report) => ({
        ...report,
        failure,
        pauseMs: Math.ceil(pause.totalMs),
      }));
      log.warn({ volume, err: failure }, "could not back up a volume");
    }
    reportNow();
  }

  #reportProgress(job: Job, phase: BackupPhase, doneBytes: number, totalBytes: number): void {
    const nowMs = this.#deps.clock.monotonic();
    if (phase === job.reports[0]?.phase && nowMs - job.reportedAtMs < progressEveryMs) return;
    job.reportedAtMs = nowMs;
    job.reports = job.reports.map((report) => ({ ...report, phase, doneBytes, totalBytes }));
    this.#deps.reportNow();
  }

  async #checkResticInstalled(): Promise<void> {
    this.#hasRestic = await findProgram("restic").then(Boolean, () => false);
    this.#nextResticCheckMs = this.#hasRestic
      ? this.#deps.clock.monotonic() + resticCheckEveryMs
      : 0;
  }
}
