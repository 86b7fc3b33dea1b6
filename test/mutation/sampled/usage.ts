import { readdirSync, readFileSync } from "node:fs";

// Tells tests that hang from tests that a busy machine delays, by the states of their threads.

/** The processes of a session at one moment. */
export interface Sample {
  readonly cpuMs: number;
  readonly memoryBytes: number;
  /** A thread runs, or waits for a processor or a disk. */
  readonly isBusy: boolean;
}

/** What a run of tests has used so far. */
export interface Usage {
  /** The time of work and of sleep, which does not depend on the load of the machine. */
  readonly ownMs: number;
  readonly starvedMs: number;
  readonly addedBytes: number;
}

export const noUsage: Usage = { ownMs: 0, starvedMs: 0, addedBytes: 0 };

/** A mutant that allocates without end is stopped here, before the machine runs out of memory. */
const addedBytesMax = 2 * 2 ** 30;
/** Tests are given up when they have been starved for this multiple of their limit. */
const slowdownMax = 20;
const [tickMs, pageBytes] = [10, 4096];

export function addSample(usage: Usage, previous: Sample, next: Sample, intervalMs: number): Usage {
  const cpuMs = Math.max(0, next.cpuMs - previous.cpuMs);
  const ownMs = previous.isBusy || next.isBusy ? cpuMs : Math.max(cpuMs, intervalMs);
  return {
    ownMs: usage.ownMs + ownMs,
    starvedMs: usage.starvedMs + Math.max(0, intervalMs - ownMs),
    addedBytes: usage.addedBytes + next.memoryBytes - previous.memoryBytes,
  };
}

/** Why the tests must be ended, if they must. */
export function verdictOf(
  { ownMs, starvedMs, addedBytes }: Usage,
  limitMs: number,
): { failure: string } | { isLate: true } | undefined {
  if (ownMs > limitMs || addedBytes > addedBytesMax)
    return { failure: "the tests hang, or use too much memory" };
  return starvedMs > slowdownMax * limitMs ? { isLate: true } : undefined;
}

export function sampleSession(session: number | undefined): Sample {
  let [cpuMs, memoryBytes, isBusy] = [0, 0, false];
  for (const pid of numbersIn("/proc")) {
    const field = readStat(`/proc/${pid}`);
    if (Number(field(6)) !== session) continue;
    // These are utime, stime, and the same for the children that have ended.
    for (const at of [14, 15, 16, 17]) cpuMs += tickMs * Number(field(at));
    memoryBytes += pageBytes * Number(field(24));
    isBusy ||= numbersIn(`/proc/${pid}/task`).some((thread) =>
      /[RD]/.test(readStat(`/proc/${pid}/task/${thread}`)(3)),
    );
  }
  return { cpuMs, memoryBytes, isBusy };
}

/** Returns the fields by their numbers in proc(5). They are empty if the process has ended. */
function readStat(folder: string): (field: number) => string {
  const text = unlessEnded(() => readFileSync(`${folder}/stat`, "utf8")) ?? "";
  const afterName = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (field) => afterName[field - 3] ?? "";
}

function numbersIn(folder: string): string[] {
  return unlessEnded(() => readdirSync(folder))?.filter((name) => /^\d+$/.test(name)) ?? [];
}

function unlessEnded<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
