import { existsSync } from "node:fs";
import type { Clock } from "../../../base/clock.ts";
import { tryCommand } from "../../../base/command.ts";
import type { Copy } from "./copy.ts";

const pauseMinMs = 3_000;
const pauseMaxMs = 3_600_000;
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

/** Measures copies in the background. */
export class CopySizes {
  readonly #clock: Clock;
  readonly #sizes = new Map<string, ReportedSize>();
  readonly #fingerprints = new Map<string, string>();
  readonly #dueAtMs = new Map<string, number>();
  readonly #running = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** 0 until the copy was measured. */
  of(id: string): number {
    return this.#sizes.get(id)?.bytes ?? 0;
  }

  /** The copy's size and the date of its last change, which is only good for telling whether it has changed again. */
  fingerprintOf(id: string): string | undefined {
    return this.#fingerprints.get(id);
  }

  /** Begins to measure those that have been due longest. Half of the places are first offered to the `urgent` ones. */
  measureDue(copies: readonly Copy[], isUrgent: (copy: Copy) => boolean): void {
    const ids = new Set(copies.map(({ id }) => id));
    for (const id of this.#dueAtMs.keys()) {
      if (ids.has(id)) continue;
      this.#dueAtMs.delete(id);
      this.#sizes.delete(id);
      this.#fingerprints.delete(id);
    }
    const nowMs = this.#clock.monotonic();
    const dueAtMs = ({ id }: Copy): number => this.#dueAtMs.get(id) ?? -1;
    const due = copies
      .filter((copy) => copy.state !== "COPY_EXTERNAL" && !this.#running.has(copy.id))
      .filter((copy) => dueAtMs(copy) <= nowMs)
      .sort((a, b) => dueAtMs(a) - dueAtMs(b));
    for (const copy of due) if (copy.isEmpty) this.#note(copy.id, "0", 0);
    const filled = due.filter(({ isEmpty }) => !isEmpty);
    const queue = new Set([...filled.filter(isUrgent).slice(0, runningMax / 2), ...filled]);
    for (const copy of [...queue].slice(0, runningMax - this.#running.size)) {
      void this.#measure(copy);
    }
  }

  async #measure({ id, dataPath }: Copy): Promise<void> {
    this.#running.add(id);
    const startMs = this.#clock.monotonic();
    const line = await runDu(dataPath, "--time=ctime", "--time-style=full-iso").catch(() => "");
    this.#note(id, line.split("\t", 2).join(" "), this.#clock.monotonic() - startMs);
    this.#running.delete(id);
  }

  #note(id: string, fingerprint: string, tookMs: number): void {
    const bytes = Number.parseInt(fingerprint, 10) * 1024;
    const nowMs = this.#clock.monotonic();
    if (!Number.isNaN(bytes)) {
      this.#sizes.set(id, nextSize(this.#sizes.get(id), bytes, nowMs));
      this.#fingerprints.set(id, fingerprint);
    }
    this.#dueAtMs.set(id, nowMs + pauseAfter(tookMs));
  }
}

// The exit code is 1 if a file vanishes meanwhile, and the sum is still printed.
async function runDu(path: string, ...flags: string[]): Promise<string> {
  const args = ["-skx", ...flags, "--", `${path}/.`];
  return (await tryCommand(existsSync(gnuDu) ? gnuDu : "du", args, { timeoutMs: measureTimeoutMs }))
    .stdout;
}
