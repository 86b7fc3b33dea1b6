import { setFlagsFromString } from "node:v8";

/** Four times V8's default. */
const bytecodeBytesPerTick = 270_000;

/**
 * Makes V8 wait longer before it optimizes a function. In Node 20 it has only one optimizing compiler, which takes a
 * tenth of a new daemon's CPU time, much of it for functions that run too seldom to gain. Later versions add a cheaper
 * compiler, and do not know this flag.
 */
export function optimizeLater(): void {
  if (process.versions.v8.startsWith("11.3."))
    setFlagsFromString(`--interrupt-budget=${bytecodeBytesPerTick}`);
}
