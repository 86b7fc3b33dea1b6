import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { must } from "../../../../base/assert.ts";
import { backoffMs } from "../../../../base/async/backoff.ts";
import { KeyedMutex } from "../../../../base/async/keyed-mutex.ts";
import { retry } from "../../../../base/async/retry.ts";
import { errorMessage, failedPrecondition } from "../../../../base/errors.ts";
import type { ComparisonOutcome } from "../../../../gen/skep/ComparisonOutcome.ts";
import type { CopyComparison } from "../../../../gen/skep/CopyComparison.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { VolumeAgent } from "../../../storage/worker/commands/volume-agent.ts";
import type {
  PartDeps,
  PartReport,
  VolumePart,
} from "../../../storage/worker/commands/volume-part.ts";
import { compareManifests } from "../../../storage/worker/manifest/compare-manifests.ts";
import { manifestOf } from "../../../storage/worker/manifest/manifest-thread.ts";
import { backupsAmong, dataEntry, receiptFile, seriesOf } from "../../model/backup-series.ts";
import { listSnapshots } from "../../restic/snapshot-cache.ts";
import type { RestoreDeps } from "../restore-snapshot.ts";
import { removeScratch } from "../scratch.ts";
import { hasSameContents } from "./same-contents.ts";

/** The attempts span about four hours. After the last one, the copy stays until a user deletes it. */
const retries = { initialMs: 15_000, maxMs: 3_600_000, attemptsMax: 12 };

type Deps = PartDeps &
  RestoreDeps & { readonly agent: Pick<VolumeAgent, "waitUntil" | "isQuiesced"> };

interface Job {
  readonly stop: AbortController;
  command: VolumeOrder;
  result?: CopyComparison;
}

/**
 * Compares copies from before a failover with the backups that replaced them, one at a time. The backup is streamed, so
 * this needs no disk space, and its data is not read at all if the lists of files differ.
 */
export class Comparisons implements VolumePart {
  readonly #deps: Deps;
  readonly #mutex = new KeyedMutex();
  readonly #jobs = new Map<string, Job>();
  readonly #running = new Set<Promise<void>>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  follow(commands: readonly VolumeOrder[]): void {
    const keyOf = ({ id, copyId }: CopyComparison) => `${id} ${copyId}`;
    for (const [key, job] of this.#jobs) {
      const command = commands.find(({ compare }) => compare && keyOf(compare) === key);
      if (command) job.command = command;
      else {
        job.stop.abort();
        this.#jobs.delete(key);
      }
    }
    for (const command of commands) {
      const { compare } = command;
      if (!compare || this.#jobs.has(keyOf(compare))) continue;
      const job = { stop: new AbortController(), command };
      this.#jobs.set(keyOf(compare), job);
      const run = this.#run(job, compare).finally(() => this.#running.delete(run));
      this.#running.add(run);
    }
  }

  report(): PartReport {
    const comparisons = [...this.#jobs.values()].flatMap(({ result }) => result ?? []);
    return comparisons.length === 0 ? {} : { compared: { comparisons } };
  }

  async stop(): Promise<void> {
    this.follow([]);
    await Promise.all(this.#running);
  }

  async #run(job: Job, order: CopyComparison): Promise<void> {
    const { agent, copies, clock, log, reportNow } = this.#deps;
    const { signal } = job.stop;
    const { copyId } = order;
    const isAside = () => copies.find(copyId)?.state === "COPY_ASIDE" && agent.isQuiesced(copyId);
    const attempt = async () => {
      await agent.waitUntil(isAside, signal);
      return await this.#mutex.run("", async () => {
        const outcome = await this.#compare(job.command, order, signal);
        if (!isAside()) throw failedPrecondition("the copy is in use again");
        return outcome;
      });
    };
    const delayMs = (failures: number) => backoffMs(retries, failures);
    const outcome = await retry(attempt, {
      clock,
      delayMs,
      signal,
      attemptsMax: retries.attemptsMax,
    }).catch((error: unknown) => {
      if (!signal.aborted)
        log.warn(
          { copyId, err: errorMessage(error) },
          "could not compare a stale copy with its backup",
        );
      return "COMPARISON_IMPOSSIBLE" as const;
    });
    if (signal.aborted) return;
    job.result = { ...order, outcome };
    reportNow();
  }

  async #compare(
    { repository }: VolumeOrder,
    { copyId, snapshotId }: CopyComparison,
    stop: AbortSignal,
  ): Promise<ComparisonOutcome> {
    const { restic, copies } = this.#deps;
    stop.throwIfAborted();
    const access = must(repository ?? undefined, "the repository");
    const folder = must(copies.find(copyId), "the copy").dataPath;
    const { readable } = await listSnapshots(restic, access, { signal: stop });
    const backup = backupsAmong(seriesOf(readable, ""), access).find(({ id }) =>
      id.startsWith(snapshotId),
    );
    if (!backup?.manifestId) return "COMPARISON_IMPOSSIBLE";
    const ended = new AbortController();
    const signal = AbortSignal.any([stop, ended.signal]);
    const workFolder = join(copies.root, ".compare");
    await mkdir(workFolder, { recursive: true, mode: 0o700 });
    try {
      const original = restic.stream(access, backup.manifestId, receiptFile, { signal });
      const copy = manifestOf(folder, signal);
      const isEqual =
        (await compareManifests({ original, copy, workFolder, signal })) === undefined &&
        (await hasSameContents(
          folder,
          restic.stream(access, backup.id, dataEntry, { signal }),
          signal,
        ));
      return isEqual ? "COMPARISON_EQUAL" : "COMPARISON_DIFFERENT";
    } finally {
      ended.abort();
      await removeScratch(workFolder);
    }
  }
}
