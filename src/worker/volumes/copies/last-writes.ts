import type { Clock } from "../../../base/clock.ts";
import type { Copy } from "./copy.ts";
import { runDu } from "./copy-sizes.ts";

/** How long a copy whose scan has failed waits for the next one. */
const retryMs = 60_000;

type ScannedCopy = Pick<Copy, "id" | "state" | "sinceMs" | "dataPath">;

/**
 * Finds out when each set-aside copy was last written, so that the leader can compare it with the backup that replaced
 * it. Such a copy does not change, so one scan is enough. One copy is scanned at a time.
 */
export class LastWrites {
  readonly #clock: Clock;
  readonly #onResult: () => void;
  readonly #scans = new Map<
    string,
    { readonly endedAtMs: number; readonly writtenAtMs?: number }
  >();
  #isScanning = false;

  constructor(clock: Clock, onResult: () => void) {
    this.#clock = clock;
    this.#onResult = onResult;
  }

  /** Undefined unless the copy is set aside, and has been scanned. */
  of(copy: ScannedCopy): number | undefined {
    return this.#scans.get(keyOf(copy))?.writtenAtMs;
  }

  /** Scans the most recently set-aside copy that has no result yet. Never rejects. */
  async scanNext(copies: readonly ScannedCopy[]): Promise<void> {
    if (this.#isScanning) return;
    const aside = copies.filter(({ state }) => state === "COPY_ASIDE");
    const keys = new Set(aside.map(keyOf));
    for (const [key, { endedAtMs, writtenAtMs }] of this.#scans) {
      const isRetryDue = writtenAtMs === undefined && this.#clock.monotonic() - endedAtMs > retryMs;
      if (isRetryDue || !keys.has(key)) this.#scans.delete(key);
    }
    const next = aside
      .sort((a, b) => b.sinceMs - a.sinceMs)
      .find((copy) => !this.#scans.has(keyOf(copy)));
    if (next === undefined) return;
    this.#isScanning = true;
    const writtenAtMs = await lastWriteMs(next.dataPath);
    this.#isScanning = false;
    const result = Number.isNaN(writtenAtMs) ? {} : { writtenAtMs };
    this.#scans.set(keyOf(next), { endedAtMs: this.#clock.monotonic(), ...result });
    this.#onResult();
  }
}

// A copy that was active in between has been set aside at another time.
function keyOf({ id, state, sinceMs }: ScannedCopy): string {
  return `${id} ${state} ${sinceMs}`;
}

// A write sets both the mtime and the ctime. The mtime alone may lie in the future, and the ctime alone also changes
// when a move or a restore creates the files. NaN if the scan fails.
async function lastWriteMs(folder: string): Promise<number> {
  const latestMs = async (flag: string) => {
    const line = await runDu(folder, flag, "--time-style=full-iso").catch(() => "");
    return Date.parse(line.split("\t")[1] ?? "");
  };
  return Math.min(await latestMs("--time"), await latestMs("--time=ctime"));
}
