// Tests the parsers with wrong inputs: `node --expose-gc dist/test/support/fuzz/fuzz-main.js [SECONDS] [SEED] [NAME]`. After
// a crash, a hang or growing memory it prints the input and exits with 1.

import { seededRandom } from "../seeded-random.ts";
import { fuzzOnce } from "./fuzz.ts";
import { fuzzTargets } from "./fuzz-targets.ts";

const growthMaxBytes = 64 * 1024 * 1024;
const [seconds = "600", seed = "1", wanted = ""] = process.argv.slice(2);
const random = seededRandom(Number(seed));
const targets = (await fuzzTargets()).filter(({ name }) => name.includes(wanted));
const counts = new Map<string, number>();

/** Uses the parsers alternately, because some take a hundred times as long as others. */
async function runFor(ms: number): Promise<void> {
  const end = performance.now() + ms;
  while (performance.now() < end) {
    for (const target of targets) {
      const sliceEnd = performance.now() + 100;
      while (performance.now() < sliceEnd) {
        await fuzzOnce(target, random);
        counts.set(target.name, (counts.get(target.name) ?? 0) + 1);
      }
    }
  }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function heapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

print(`seed ${seed}, ${seconds} s`);
await runFor(Math.min(10_000, Number(seconds) * 100)); // Caches fill first.
const before = heapBytes();
await runFor(Number(seconds) * 1_000);
const grown = heapBytes() - before;
for (const [name, count] of counts) print(`${name}: ${count} inputs`);
print(`no crash, no hang; the heap grew by ${Math.round(grown / 1024)} KiB`);
if (globalThis.gc !== undefined && grown > growthMaxBytes) process.exit(1);
