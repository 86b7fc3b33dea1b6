import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import type { VerifyReport } from "../../../../gen/skep/VerifyReport.ts";
import type { VerifyRun } from "../../../../gen/skep/VerifyRun.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type {
  PartDeps,
  PartReport,
  VolumePart,
} from "../../../storage/worker/commands/volume-part.ts";
import { watchFreeSpace } from "../../../storage/worker/rsync/free-space.ts";
import { failedFor } from "../../restic/failure.ts";
import { type RestoreDeps, restoreSnapshot } from "../restore-snapshot.ts";
import { removeScratch } from "../scratch.ts";
import { type Comparison, compareFolders } from "./compare-folders.ts";

interface Job {
  readonly stop: AbortController;
  report?: VerifyReport;
}

/** Safety margin for mmap writes, which update a file's timestamps only once per page writeback. */
const writebackMs = 60_000;
const failureLengthMax = 600;

/** Verifies backups, one at a time, by restoring them and comparing the result with the live volume. */
export class Verifications implements VolumePart {
  readonly #deps: PartDeps & RestoreDeps;
  readonly #folder: string;
  readonly #jobs = new Map<string, Job>();
  #queue: Promise<void> = Promise.resolve();

  constructor(deps: PartDeps & RestoreDeps) {
    this.#deps = deps;
    this.#folder = join(deps.copies.root, ".verify");
  }

  async start(): Promise<void> {
    this.#queue = this.#clear();
  }

  follow(commands: readonly VolumeOrder[]): void {
    for (const [id, job] of this.#jobs) {
      if (commands.some(({ verify }) => verify?.id === id)) continue;
      job.stop.abort();
      this.#jobs.delete(id);
    }
    for (const command of commands) {
      const run = command.verify;
      if (!run || this.#jobs.has(run.id)) continue;
      const job: Job = { stop: new AbortController() };
      this.#jobs.set(run.id, job);
      this.#queue = this.#queue.then(async () => {
        job.report = await this.#verify(command, run, job.stop.signal);
        if (!job.stop.signal.aborted) this.#deps.reportNow();
      });
    }
  }

  report(): PartReport {
    const reports = [...this.#jobs.values()].flatMap(({ report }) => report ?? []);
    return reports.length === 0 ? {} : { verified: { reports } };
  }

  async stop(): Promise<void> {
    this.follow([]);
    await this.#queue;
  }

  async #verify(
    command: VolumeOrder,
    { id, snapshotId }: VerifyRun,
    stop: AbortSignal,
  ): Promise<VerifyReport> {
    try {
      const { sameFiles, changed, corrupt } = await this.#restoreAndCompare(
        command,
        snapshotId,
        stop,
      );
      const isFaulty = corrupt.count > 0;
      const failure = isFaulty
        ? `it differs from the volume where nothing has written since, so one of them is damaged: ${corrupt.first.join(", ")} (${corrupt.count} in all)`
        : "";
      const { count: changedPaths, first: examples } = changed;
      return { id, failure, isFaulty, sameFiles, changedPaths, examples };
    } catch (error) {
      const failure = errorMessage(error).slice(0, failureLengthMax) || "it failed";
      const isFaulty = failedFor(error, "damaged", "unknown");
      return { id, failure, isFaulty, sameFiles: 0, changedPaths: 0, examples: [] };
    } finally {
      await this.#clear();
    }
  }

  async #restoreAndCompare(
    command: VolumeOrder,
    snapshotId: string,
    stop: AbortSignal,
  ): Promise<Comparison> {
    const workFolder = this.#folder;
    const folder = join(workFolder, "restored");
    await mkdir(workFolder, { mode: 0o700 });
    const restored = new AbortController();
    const signal = AbortSignal.any([stop, restored.signal]);
    watchFreeSpace(workFolder, this.#deps.clock, signal).catch((error: unknown) =>
      restored.abort(error),
    );
    const request = {
      command,
      snapshotId,
      folder,
      workFolder,
      signal,
      onProgress: () => {},
    };
    const { timeMs, loss } = await restoreSnapshot(request, this.#deps).finally(() =>
      restored.abort(),
    );
    if (loss !== undefined) throw new ClusterError("DATA_LOSS", loss);
    const copy = this.#deps.copies.activeCopy(command.name);
    if (copy === undefined) throw new ClusterError("ABORTED", "its data was removed meanwhile");
    return await compareFolders(folder, copy.dataPath, {
      settledMs: timeMs - writebackMs,
      signal: stop,
    });
  }

  async #clear(): Promise<void> {
    await removeScratch(this.#folder).catch((error: unknown) => {
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not remove a verified backup's copy");
    });
  }
}
