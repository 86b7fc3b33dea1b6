import { writeFileSync } from "node:fs";
import { memoryMegabytes } from "../memory.ts";
import { cpuMsOf } from "../scale/cpu-time.ts";

export interface Usage {
  readonly cpuMs: number;
  readonly peakMb: number;
}

/** Returns a function that says what a running process has used since now. */
export function startUsageTimer(pid: number): () => Usage {
  writeFileSync(`/proc/${pid}/clear_refs`, "5"); // Resets the peak.
  const startMs = cpuMsOf(pid);
  return () => ({ cpuMs: cpuMsOf(pid) - startMs, peakMb: memoryMegabytes(pid, "VmHWM") });
}
