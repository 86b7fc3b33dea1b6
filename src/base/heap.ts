import { getHeapStatistics, setFlagsFromString } from "node:v8";
import {
  adjustableFlags,
  collectAtPercent,
  nextLoad,
  noLoad,
  type Usage,
  v8FlagsFor,
} from "./heap-flags.ts";

/** How often the load is checked. */
const checkIntervalMs = 1_000;
/** Counting takes time in proportion to the number of handles, so it is done at every fifth check. */
const checksPerHandleCount = 5;

/**
 * Makes V8 collect the young generation when it is 25 % full (4 of 16 MB) instead of 80 %, which reduces the pauses to
 * a third. The main thread collects alone, because starting helper threads takes longer than they save with so little
 * data (docs/decisions/0032). Applies to the whole process.
 */
export function shortenMinorCollections(): void {
  setFlagsFromString(`--minor-gc-task-trigger=${collectAtPercent.early}`);
  setFlagsFromString("--no-parallel-scavenge");
}

/** Keeps V8's flags suited to the size and the load of this process (`heap-flags.ts`). */
export function adaptV8ToLoad(keepsUnusedCode = () => false): void {
  const options = [...process.execArgv, ...(process.env["NODE_OPTIONS"] ?? "").split(/\s+/)];
  const liveBytes = watchLiveBytes();
  let [load, before, checks, handles] = [noLoad, readUsage(), 0, 0];
  let flags: readonly string[] = [];
  function check(): void {
    const now = readUsage();
    load = nextLoad(load, {
      elapsedMs: now.elapsedMs - before.elapsedMs,
      cpuMs: now.cpuMs - before.cpuMs,
      activeMs: now.activeMs - before.activeMs,
    });
    before = now;
    if (checks % checksPerHandleCount === 0) handles = process.getActiveResourcesInfo().length;
    checks += 1;
    const desired = v8FlagsFor({
      liveBytes: liveBytes(),
      handles,
      isBusy: load.isBusy,
      keepsUnusedCode: keepsUnusedCode(),
    });
    const changed = desired.filter((flag) => !flags.includes(flag));
    if (changed.length === 0) return;
    for (const flag of adjustableFlags(changed, options)) setFlagsFromString(flag);
    flags = desired;
  }
  // Otherwise code that Maglev compiles while TurboFan is off could never be optimized further.
  setFlagsFromString("--force-emit-interrupt-budget-checks");
  check();
  setInterval(check, checkIntervalMs).unref();
}

/** Tracks the size of the heap after the last full collection. Only full collections run finalizers. */
function watchLiveBytes(): () => number {
  const watch = {
    liveBytes: 0,
    // A registry that is no longer referenced would be collected itself.
    registry: new FinalizationRegistry<void>(() => {
      watch.liveBytes = getHeapStatistics().used_heap_size;
      watch.registry.register({});
    }),
  };
  watch.registry.register({});
  return () => watch.liveBytes;
}

/** The usage since the start of the process. */
function readUsage(): Usage {
  const { user, system } = process.cpuUsage();
  const { active } = performance.eventLoopUtilization();
  return { elapsedMs: performance.now(), cpuMs: (user + system) / 1000, activeMs: active };
}
