import { existsSync } from "node:fs";
import type { Clock } from "../../../base/clock.ts";
import { tryCommand } from "../../../base/command.ts";
import type { Copy } from "./copy.ts";
import { changeBytesMin, EarlyMeasurements, type VolumeMeasurement } from "./early-measurements.ts";

const intervalMinMs = 3_000;
const intervalMaxMs = 3_600_000;
/** Anonymous volumes are measured less often, since only metrics need their size. */
const anonymousIntervalMs = 60_000;
/**
 * A priority boost for early measurements: a volume that changed last time ranks as if it had waited this much longer.
 */
const headStartMs = 60_000;
const measureTimeoutMs = 3_600_000;
/** The concurrency limit. Several measurements run at once, so that a large volume does not delay small ones. */
const runningMax = 4;
const shrinkEveryMs = 60_000;
/** GNU du on Ubuntu 26.04. The default `du` there is from uutils 0.8, whose `--time` can miss a change. */
const gnuDu = "/usr/bin/gnudu";

/** The size that the node reports for a copy. */
export interface ReportedSize {
  readonly bytes: number;
  /** When it was last lowered. */
  readonly shrunkAtMs?: number;
}

/**
 * The size to report after a measurement. Each change is a Raft write, so changes of up to 10% are ignored, and the
 * size is lowered at most once a minute.
 */
export function nextSize(
  last: ReportedSize | undefined,
  bytes: number,
  nowMs: number,
): ReportedSize {
  if (last === undefined || bytes > last.bytes * 1.1) return { ...last, bytes };
  const mayShrink = nowMs - (last.shrunkAtMs ?? -shrinkEveryMs) >= shrinkEveryMs;
  return bytes < last.bytes * 0.9 && mayShrink ? { bytes, shrunkAtMs: nowMs } : last;
}

/**
 * The delay until the next measurement: 3 s for a small volume, 100 s if measuring took a second, and at most an hour.
 */
export function measurementIntervalMs(tookMs: number): number {
  return Math.min(intervalMaxMs, intervalMinMs + tookMs ** 2 / 10);
}

/** The space that a folder takes on disk. It runs `du`, so a large tree costs this process neither time nor memory. */
export async function diskUsage(path: string): Promise<number> {
  return Number.parseInt(await runDu(path), 10) * 1024;
}

/** A copy, or an anonymous volume, which has no state. */
type Folder = Pick<Copy, "id" | "name" | "dataPath"> & Partial<Pick<Copy, "state" | "isEmpty">>;

/** The inputs for scheduling measurements. */
export interface MeasureContext {
  /** The disk's usage; NaN if unknown. */
  readonly usedBytes: number;
  readonly freeBytes: number;
  /** These volumes have priority for half of the concurrent measurements. */
  readonly isUrgent: (name: string) => boolean;
  /** Only these volumes are measured early. */
  readonly isMounted: (name: string) => boolean;
}

/**
 * Measures the sizes of volume copies in the background. Each copy has a regular schedule, and is also measured "early"
 * when the disk's usage changes unexpectedly.
 */
export class CopySizes {
  readonly #clock: Clock;
  readonly #du: typeof runDu;
  readonly #early = new EarlyMeasurements();
  readonly #results = new Map<
    string,
    VolumeMeasurement & { readonly size: ReportedSize; readonly fingerprint: string }
  >();
  readonly #dueAtMs = new Map<string, number>();
  readonly #running = new Set<string>();
  /** The candidates for early measurement, most likely to have changed first. */
  #earlyCandidates: Folder[] = [];
  #anonymous: readonly Folder[] = [];
  /** The disk usage that the measured volumes do not account for. */
  #otherBytes = Number.NaN;

  constructor(clock: Clock, du = runDu) {
    this.#clock = clock;
    this.#du = du;
  }

  /** The size for the inventory; 0 until the copy was measured. */
  of(id: string): number {
    return this.#results.get(id)?.size.bytes ?? 0;
  }

  /** The result of the last measurement. */
  exactOf(id: string): number | undefined {
    return this.#results.get(id)?.bytes;
  }

  /** The copy's size and latest ctime, as an opaque value for change detection. */
  fingerprintOf(id: string): string | undefined {
    return this.#results.get(id)?.fingerprint;
  }

  /** Sets the anonymous volumes that are measured too. Their names serve as ids. */
  alsoMeasure(volumes: readonly Pick<Copy, "name" | "dataPath">[]): void {
    this.#anonymous = volumes.map((volume) => ({ ...volume, id: volume.name }));
  }

  /** Starts the most overdue measurements, and early ones for volumes that may explain a change in disk usage. */
  measureDue(copies: readonly Folder[], context: MeasureContext): void {
    const folders = [...copies, ...this.#anonymous];
    const ids = new Set(folders.map(({ id }) => id));
    for (const id of this.#dueAtMs.keys()) {
      if (ids.has(id)) continue;
      this.#dueAtMs.delete(id);
      this.#results.delete(id);
    }
    this.#otherBytes = folders.reduce(
      (rest, { id }) => rest - (this.exactOf(id) ?? 0),
      context.usedBytes,
    );
    const nowMs = this.#clock.monotonic();
    const dueAtMs = ({ id }: Folder): number => this.#dueAtMs.get(id) ?? -1;
    const idle = folders.filter(
      ({ id, state }) => state !== "COPY_EXTERNAL" && !this.#running.has(id),
    );
    this.#chooseEarlyCandidates(idle, context);
    this.#measureEarly(context.freeBytes);
    const due = idle
      .filter((folder) => dueAtMs(folder) <= nowMs && !this.#running.has(folder.id))
      .sort((a, b) => dueAtMs(a) - dueAtMs(b));
    for (const folder of due) if (folder.isEmpty) this.#recordResult(folder, "0", 0);
    const nonEmpty = due.filter(({ isEmpty }) => !isEmpty);
    const urgent = nonEmpty.filter(({ name }) => context.isUrgent(name)).slice(0, runningMax / 2);
    const next = [...new Set([...urgent, ...nonEmpty])].slice(0, runningMax - this.#running.size);
    for (const folder of next) void this.#measure(folder, context.freeBytes);
  }

  #chooseEarlyCandidates(idle: readonly Folder[], { isMounted }: MeasureContext): void {
    const rank = ({ endedAtMs, hasChanged }: VolumeMeasurement) =>
      endedAtMs - (hasChanged ? headStartMs : 0);
    this.#earlyCandidates = idle
      .flatMap((folder) => {
        const { name, isEmpty, state = "COPY_ACTIVE" } = folder;
        if (isEmpty || state !== "COPY_ACTIVE" || !isMounted(name)) return [];
        const last = this.#results.get(folder.id);
        return last ? { folder, last } : [];
      })
      .sort((a, b) => rank(a.last) - rank(b.last))
      .map(({ folder }) => folder);
  }

  // Early measurements use at most half of `runningMax`, and follow each other without waiting for the next call.
  #measureEarly(freeBytes: number): void {
    const disk = { otherBytes: this.#otherBytes, freeBytes };
    while (this.#running.size < runningMax / 2) {
      const folder = this.#earlyCandidates.shift();
      if (folder === undefined) return;
      const last = this.#running.has(folder.id) ? undefined : this.#results.get(folder.id);
      if (last && this.#early.admit(last, disk, this.#clock.monotonic()))
        void this.#measure(folder, freeBytes);
    }
  }

  async #measure(folder: Folder, freeBytes: number): Promise<void> {
    this.#running.add(folder.id);
    const startMs = this.#clock.monotonic();
    const line = await this.#du(folder.dataPath, "--time=ctime", "--time-style=full-iso").catch(
      () => "",
    );
    const sizeAndCtime = line.split("\t", 2).join(" "); // `du` prints KiB, ctime and path
    this.#recordResult(folder, sizeAndCtime, this.#clock.monotonic() - startMs);
    this.#running.delete(folder.id);
    this.#measureEarly(freeBytes);
  }

  /** `fingerprint` begins with the size in KiB, and is "" if the measurement has failed. */
  #recordResult({ id, state }: Folder, fingerprint: string, tookMs: number): void {
    const bytes = Number.parseInt(fingerprint, 10) * 1024;
    const endedAtMs = this.#clock.monotonic();
    const isAnonymous = state === undefined;
    const intervalMs = Math.max(
      measurementIntervalMs(tookMs),
      isAnonymous ? anonymousIntervalMs : 0,
    );
    this.#dueAtMs.set(id, endedAtMs + intervalMs);
    if (Number.isNaN(bytes)) return;
    const last = this.#results.get(id);
    this.#otherBytes -= bytes - (last?.bytes ?? 0);
    this.#results.set(id, {
      bytes,
      endedAtMs,
      tookMs,
      hasChanged: last !== undefined && Math.abs(bytes - last.bytes) >= changeBytesMin,
      otherBytes: this.#otherBytes,
      size: nextSize(last?.size, bytes, endedAtMs),
      fingerprint,
    });
  }
}

/** Runs `du` on a folder. Ignores the exit code, which is 1 if a file vanishes during the scan. */
async function runDu(path: string, ...flags: string[]): Promise<string> {
  const args = ["-skx", ...flags, "--", `${path}/.`];
  return (await tryCommand(existsSync(gnuDu) ? gnuDu : "du", args, { timeoutMs: measureTimeoutMs }))
    .stdout;
}
