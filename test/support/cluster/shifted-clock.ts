import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestHost } from "./test-hosts.ts";

export interface ShiftedClock {
  /** For `TestDaemon.start`. */
  readonly prefix: readonly string[];
  /** Takes effect at once, also while the daemon runs. */
  setOffset(offsetMs: number): void;
}

/** A wall clock for a host's daemon. It replaces `Date.now`, because libfaketime would not work in the jail of rsync. */
export function shiftedClock({ stateDir }: TestHost, initialOffsetMs = 0): ShiftedClock {
  const file = join(stateDir, "clock-offset");
  const setOffset = (offsetMs: number) => writeFileSync(file, String(offsetMs));
  const script = `const now = Date.now; Date.now = () => now() + Number(require("fs").readFileSync("${file}", "utf8"));`;
  writeFileSync(`${file}.cjs`, script);
  setOffset(initialOffsetMs);
  return { prefix: ["env", `NODE_OPTIONS=--require=${file}.cjs`], setOffset };
}
