import type { Clock } from "../../../base/clock.ts";
import { tryCommand } from "../../../base/command.ts";
import type { Copy } from "./copy.ts";

/** How long a copy whose scan has failed waits for the next one. */
const retryMs = 60_000;
const scanTimeoutMs = 3_600_000;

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

// Goes by the ctime, because programs such as tar and rsync give new files an old mtime. The top folder is the exception,
// since setting the copy aside may change its ctime. NaN if the scan fails.
async function lastWriteMs(folder: string): Promise<number> {
  let latestMs = 0;
  let partialLine = "";
  const onStdout = (chunk: Buffer): void => {
    const lines = (partialLine + chunk.toString()).split("\n");
    partialLine = lines.pop() ?? "";
    for (const line of lines)
      latestMs = Math.max(latestMs, Math.min(...line.split(" ").map(secondsTextToMs)));
  };
  const top = `${folder}/.`;
  const args = [top, "-xdev", "-name", ".", "-printf", "%T@ %C@\\n", "-o", "-printf", "%C@\\n"];
  const result = await tryCommand("find", args, { onStdout, timeoutMs: scanTimeoutMs }).catch(
    () => undefined,
  );
  return result?.exitCode === 0 ? latestMs : Number.NaN;
}

// Cuts the text, because a float cannot hold nanoseconds and might round up.
function secondsTextToMs(text: string): number {
  const [seconds, fraction = ""] = text.split(".");
  return Number(seconds) * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3));
}
