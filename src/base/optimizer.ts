import { setFlagsFromString } from "node:v8";

/** Four times V8's default. */
const bytecodeBytesPerTick = 270_000;

/**
 * Lets V8 wait longer before it optimizes a function. That of Node 20 has no cheap tier in between, and spends a tenth of
 * a young daemon's CPU time on functions that are only lukewarm. Later versions have that tier, and lack the flag.
 */
export function optimizeLater(): void {
  if (process.versions.v8.startsWith("11.3."))
    setFlagsFromString(`--interrupt-budget=${bytecodeBytesPerTick}`);
}
