import { readFileSync } from "node:fs";
import { must } from "../../src/base/assert.ts";
import { type CounterReader, counterReader } from "../../src/runtime/cgroups/counters.ts";

/** Each call of the result makes a reader for the container of the next of these processes. */
export function realCounters(pids: readonly number[]): () => CounterReader {
  let made = 0;
  return () => {
    const pid = must(pids[made++ % pids.length], "a process");
    const cgroups = readFileSync(`/proc/${pid}/cgroup`, "utf8");
    const v1Path = /^\d+:memory:(.*)$/m.exec(cgroups)?.[1];
    if (v1Path !== undefined) return counterReader("v1", v1Path, pid);
    return counterReader("v2", must(/^0::(.*)$/m.exec(cgroups)?.[1], "the cgroup"), pid);
  };
}
