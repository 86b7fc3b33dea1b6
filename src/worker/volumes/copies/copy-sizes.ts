import { existsSync } from "node:fs";
import type { Clock } from "../../../base/clock.ts";
import { tryCommand } from "../../../base/command.ts";
import type { Copy } from "./copy.ts";
import { changeBytesMin, EarlyMeasures, type Measured } from "./early-measures.ts";

const pauseMinMs = 3_000;
const pauseMaxMs = 3_600_000;
/** Nothing but the metrics needs the size of an anonymous volume. */
const anonymousPauseMs = 60_000;
/** For early measurements, a volume that has changed counts as if it had waited so much longer. */
const headStartMs = 60_000;
const measureTimeoutMs = 3_600_000;
/** More measurements wait for the next call. Several run at once, so that a large volume does not delay small ones. */
const runningMax = 4;
const shrinkEveryMs = 60_000;
/** Ubuntu 26.04 keeps GNU's program here. Its `du` is that of uutils 0.8, whose `--time` can miss a change. */
const gnuDu = "/usr/bin/gnudu";

/** The size that the node reports for a copy. */
export interface ReportedSize {
  readonly bytes: number;
  /** When it was last lowered. */
  readonly shrunkAtMs?: number;
}

/**
 * Pure: the size to report after a measurement. Each change is a write to Raft, so it must exceed a tenth, and a size
 * that goes up and down is lowered only once a minute.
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

/** Pure: the pause after a measurement: 3 s for a small volume, 100 s if it took a second, and an hour at most. */
export function pauseAfter(tookMs: number): number {
  return Math.min(pauseMaxMs, pauseMinMs + tookMs ** 2 / 10);
}

/** The space that a folder takes on disk. It runs `du`, so a large tree costs this process neither time nor memory. */
export async function diskUsage(path: string): Promise<number> {
  return Number.parseInt(await runDu(path), 10) * 1024;
}

/** A copy, or an anonymous volume, which has no state. */
type Folder = Pick<Copy, "id" | "name" | "dataPath"> & Partial<Pick<Copy, "state" | "isEmpty">>;

/** What decides the order and the times of measurements. */
export interface MeasureContext {
  /** The figures of the disk; NaN if they are unknown. */
  readonly usedBytes: number;
  readonly freeBytes: number;
  /** These volumes have priority for half of the concurrent measurements. */
  readonly isUrgent: (name: string) => boolean;
  /** Only these volumes are measured early. */
  readonly isMounted: (name: string) => boolean;
}

/** Measures copies in the background. */
export class CopySizes {
  readonly #clock: Clock;
  readonly #du: typeof runDu;
  readonly #early = new EarlyMeasures();
  readonly #results = new Map<
    string,
    Measured & { readonly size: ReportedSize; readonly fingerprint: string }
  >();
  readonly #dueAtMs = new Map<string, number>();
  readonly #running = new Set<string>();
  /** Those that may be measured early, the likeliest first. */
  #earlyCandidates: Folder[] = [];
  #anonymous: readonly Folder[] = [];
  /** The use of the disk that the sizes do not explain. */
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

  /** The copy's size and the date of its last change, which is only good for telling whether it has changed again. */
  fingerprintOf(id: string): string | undefined {
    return this.#results.get(id)?.fingerprint;
  }

  /** Sets the anonymous volumes that are measured too. Their names serve as ids. */
  alsoMeasure(volumes: readonly Pick<Copy, "name" | "dataPath">[]): void {
    this.#anonymous = volumes.map((volume) => ({ ...volume, id: volume.name }));
  }

  /** Begins to measure those that have been due longest, and those that may have changed the use of the disk. */
  measureDue(copies: readonly Folder[], now: MeasureContext): void {
    const folders = [...copies, ...this.#anonymous];
    const ids = new Set(folders.map(({ id }) => id));
    for (const id of this.#dueAtMs.keys()) {
      if (ids.has(id)) continue;
      this.#dueAtMs.delete(id);
      this.#results.delete(id);
    }
    this.#otherBytes = folders.reduce(
      (rest, { id }) => rest - (this.exactOf(id) ?? 0),
      now.usedBytes,
    );
    const nowMs = this.#clock.monotonic();
    const dueAtMs = ({ id }: Folder): number => this.#dueAtMs.get(id) ?? -1;
    const idle = folders.filter(
      ({ id, state }) => state !== "COPY_EXTERNAL" && !this.#running.has(id),
    );
    this.#chooseEarlyCandidates(idle, now);
    this.#measureEarly(now.freeBytes);
    const due = idle
      .filter((folder) => dueAtMs(folder) <= nowMs && !this.#running.has(folder.id))
      .sort((a, b) => dueAtMs(a) - dueAtMs(b));
    for (const folder of due) if (folder.isEmpty) this.#note(folder, "0", 0);
    const filled = due.filter(({ isEmpty }) => !isEmpty);
    const urgent = filled.filter(({ name }) => now.isUrgent(name)).slice(0, runningMax / 2);
    const next = [...new Set([...urgent, ...filled])].slice(0, runningMax - this.#running.size);
    for (const folder of next) void this.#measure(folder, now.freeBytes);
  }

  #chooseEarlyCandidates(idle: readonly Folder[], { isMounted }: MeasureContext): void {
    const rank = ({ endedAtMs, hasChanged }: Measured) =>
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
    this.#note(folder, line.split("\t", 2).join(" "), this.#clock.monotonic() - startMs);
    this.#running.delete(folder.id);
    this.#measureEarly(freeBytes);
  }

  #note({ id, state }: Folder, fingerprint: string, tookMs: number): void {
    const bytes = Number.parseInt(fingerprint, 10) * 1024;
    const endedAtMs = this.#clock.monotonic();
    this.#dueAtMs.set(id, endedAtMs + Math.max(pauseAfter(tookMs), state ? 0 : anonymousPauseMs));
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

// The exit code is 1 if a file vanishes meanwhile, and the sum is still printed.
async function runDu(path: string, ...flags: string[]): Promise<string> {
  const args = ["-skx", ...flags, "--", `${path}/.`];
  return (await tryCommand(existsSync(gnuDu) ? gnuDu : "du", args, { timeoutMs: measureTimeoutMs }))
    .stdout;
}
