// Chooses V8's flags for the size and the load of a process (docs/decisions/0223-memory.md).

export interface ProcessState {
  /** The size of the heap after the last full collection. */
  readonly liveBytes: number;
  /** The number of sockets and other handles. */
  readonly handles: number;
  readonly isBusy: boolean;
  /** Whether code that has not run yet may be needed at short notice. */
  readonly keepsUnusedCode: boolean;
}

/** A leaky bucket of CPU time. */
export interface Load {
  readonly excessCpuMs: number;
  readonly isBusy: boolean;
}

/** Times since the last check. */
export interface Usage {
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** The time in which the event loop was not idle. It includes waiting for a core. */
  readonly activeMs: number;
}

export const noLoad: Load = { excessCpuMs: 0, isBusy: false };

/** The percentage of the young generation at which it is collected, for short pauses and by V8's default. */
export const collectAtPercent = { early: 25, default: 80 };

/** The share of a core that a process may use without becoming busy. */
const quietCpuShare = 0.1;
/** On an overloaded host, even a saturated process gets less than that share, so part of its active time counts. */
const activeTimeWeight = 1 / 3;
/** More than the CPU time of a start, a join or a small deploy. */
const busyCpuMs = 1_500;
/** Limits how long an idle process stays busy, to 30 s. */
const excessCpuMsMax = 3_000;

/** Above this size, full collections are too slow to run them for the sake of memory. */
const smallHeapBytesMax = 72 * 1024 * 1024;
/**
 * V8's default delay between a full collection and the memory reducer, which runs one or two more. No runtime flag
 * turns the reducer off, so it is disabled by setting the delay to `neverMs`.
 */
const reducerDelayMs = 8_000;
const neverMs = 2 ** 31 - 1;
/**
 * The percentage by which a heap of medium size may grow between full collections. By default V8 allows 10 % at a low
 * allocation rate, which means a collection every eight seconds for a heap of 85 MB with 200 writes a second. For a
 * larger heap the default is good enough.
 */
const mediumGrowthPercent = 75;
const mediumHeapBytesMax = 256 * 1024 * 1024;
/**
 * A process with this many handles is serving a large cluster. Young collections are then slow regardless, so V8's
 * default trigger saves CPU time, and the heap is big enough that limiting its growth pays off.
 */
const largeClusterHandles = 500;
const largeClusterGrowthPercent = 30;
/** The number of full collections after which V8 discards the bytecode of a function that has not run. */
const bytecodeAge = { short: 2, default: 6 };
/** V8's baseline compiler and its top tier. Without them, the interpreter and Maglev remain. */
const optionalCompilers = ["sparkplug", "turbofan"];

/** A process becomes busy when the bucket has filled to `busyCpuMs`, and stays busy until it is empty. */
export function nextLoad(load: Load, { elapsedMs, cpuMs, activeMs }: Usage): Load {
  const workMs = Math.max(cpuMs, activeMs * activeTimeWeight);
  const filled = load.excessCpuMs + workMs - quietCpuShare * elapsedMs;
  const excessCpuMs = Math.min(Math.max(filled, 0), excessCpuMsMax);
  return { excessCpuMs, isBusy: excessCpuMs > (load.isBusy ? 0 : busyCpuMs) };
}

/** A small and quiet process is tuned for memory, and any other for throughput and short pauses. */
export function v8FlagsFor(state: ProcessState): readonly string[] {
  const isSmallHeap = state.liveBytes <= smallHeapBytesMax;
  const isLargeCluster = state.handles >= largeClusterHandles;
  const savesMemory = isSmallHeap && !isLargeCluster && !state.isBusy;
  const trigger = savesMemory || isLargeCluster ? "default" : "early";
  const age = savesMemory && !state.keepsUnusedCode ? "short" : "default";
  return [
    `--gc-memory-reducer-start-delay-ms=${isSmallHeap ? reducerDelayMs : neverMs}`,
    `--heap-growing-percent=${isLargeCluster ? largeClusterGrowthPercent : growthPercent(state.liveBytes)}`,
    `--minor-gc-task-trigger=${collectAtPercent[trigger]}`,
    // The temporary objects of a pass over thousands of tasks survive a young collection. V8 would then pretenure all
    // later ones into the old generation, where they make up a fifth of an update's garbage.
    booleanFlag("allocation-site-pretenuring", !isLargeCluster),
    booleanFlag("optimize-for-size", savesMemory),
    // The maximum size of the young generation is fixed at startup, but a factor of 1 keeps it from growing.
    `--semi-space-growth-factor=${savesMemory ? 1 : 2}`,
    `--bytecode-old-age=${bytecodeAge[age]}`,
    ...optionalCompilers.map((name) => booleanFlag(name, !savesMemory)),
  ];
}

/**
 * Leaves out the flags that `options`, the options of Node, have set. Also leaves the compilers alone if the options
 * restrict them.
 */
export function adjustableFlags(
  flags: readonly string[],
  options: readonly string[],
): readonly string[] {
  const fixed = new Set(options.map(flagName));
  const compilerOptions = ["jitless", "lite-mode", "opt", "max-opt", "maglev"];
  if (compilerOptions.some((name) => fixed.has(name)))
    for (const name of optionalCompilers) fixed.add(name);
  return flags.filter((flag) => !fixed.has(flagName(flag)));
}

/** 0 selects V8's default. */
function growthPercent(liveBytes: number): number {
  return liveBytes > smallHeapBytesMax && liveBytes < mediumHeapBytesMax ? mediumGrowthPercent : 0;
}

function booleanFlag(name: string, isOn: boolean): string {
  return `--${isOn ? "" : "no-"}${name}`;
}

function flagName(flag: string): string {
  return flag.replaceAll("_", "-").replace(/^"?--(no-?)?|[="].*$/g, "");
}
