import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { anySignal } from "../../../../base/async/any-signal.ts";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import { failedFor } from "../../../../base/restic/failure.ts";
import type { VerifyReport } from "../../../../gen/skep/VerifyReport.ts";
import type { VerifyRun } from "../../../../gen/skep/VerifyRun.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { type RestoreDeps, restoreSnapshot } from "../backups/restore-snapshot.ts";
import { removeScratch } from "../backups/scratch.ts";
import type { PartDeps, PartReport, VolumePart } from "../orders/volume-part.ts";
import { watchRoom } from "../rsync/room.ts";
import { type Comparison, compareFolders } from "./compare-folders.ts";

interface Job {
  readonly stop: AbortController;
  report?: VerifyReport;
}

/** Writes through a memory map change a file's times only once until the kernel has written the page back. */
const writebackMs = 60_000;
const failureLengthMax = 600;

/** Carries out this node's orders to verify backups, one at a time. */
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

  follow(orders: readonly VolumeOrder[]): void {
    for (const [id, job] of this.#jobs) {
      if (orders.some(({ verify }) => verify?.id === id)) continue;
      job.stop.abort();
      this.#jobs.delete(id);
    }
    for (const order of orders) {
      const run = order.verify;
      if (!run || this.#jobs.has(run.id)) continue;
      const job: Job = { stop: new AbortController() };
      this.#jobs.set(run.id, job);
      this.#queue = this.#queue.then(async () => {
        job.report = await this.#verify(order, run, job.stop.signal);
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
    order: VolumeOrder,
    { id, snapshotId }: VerifyRun,
    stop: AbortSignal,
  ): Promise<VerifyReport> {
    try {
      const { sameFiles, changed, wrong } = await this.#restoreAndCompare(order, snapshotId, stop);
      const isFaulty = wrong.count > 0;
      const failure = isFaulty
        ? `it differs from the volume where nothing has written since, so one of them is damaged: ${wrong.first.join(", ")} (${wrong.count} in all)`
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
    order: VolumeOrder,
    snapshotId: string,
    stop: AbortSignal,
  ): Promise<Comparison> {
    const workFolder = this.#folder;
    const folder = join(workFolder, "restored");
    await mkdir(workFolder, { mode: 0o700 });
    const restored = new AbortController();
    const signal = anySignal(stop, restored.signal);
    watchRoom(workFolder, this.#deps.clock, signal).catch((error: unknown) =>
      restored.abort(error),
    );
    const request = { order, snapshotId, folder, workFolder, signal, onProgress: () => {} };
    const { timeMs } = await restoreSnapshot(request, this.#deps).finally(() => restored.abort());
    const copy = this.#deps.copies.underName(order.name);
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
