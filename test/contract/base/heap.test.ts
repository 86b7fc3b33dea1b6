import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

const heap = new URL("../../../src/base/heap.js", import.meta.url).href;

/**
 * Fills the young generation turn by turn, with a quarter that survives, and counts its collections once it has its
 * full size.
 */
const program = `
import { PerformanceObserver } from "node:perf_hooks";
import { setImmediate, setTimeout } from "node:timers/promises";
import { shortenMinorCollections } from ${JSON.stringify(heap)};
if (process.argv[1] === "often") shortenMinorCollections();
let collections = 0;
const observer = new PerformanceObserver((list) => {
  for (const { detail } of list.getEntries()) if (detail.kind === 1) collections += 1;
});
const kept = [];
async function fill(megabytes) {
  for (let turn = 0; turn < megabytes * 10; turn += 1) {
    for (let one = 0; one < 1_000; one += 1) {
      const object = { a: one, b: one, c: one, d: one, e: one, f: one, g: one, h: one, i: one, j: one };
      if (one % 4 === 0) kept[(turn * 250 + one / 4) % 200_000] = object;
    }
    await setImmediate();
  }
}
await fill(150);
observer.observe({ entryTypes: ["gc"] });
await fill(100);
await setTimeout(50);
process.stdout.write(String(collections));
`;

describe("the young generation", () => {
  it("is collected more often and in smaller amounts with the setting", () => {
    const counts = ["as ever", "often"].map((how) => {
      const args = ["--input-type=module", "-e", program, how];
      const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
      assert.equal(stderr, "");
      return Number(stdout);
    }) as [number, number];
    const [asEver, often] = counts;
    assert.ok(asEver > 0 && often >= 2 * asEver, `${asEver}, then ${often}`);
  });
});

/** Prints the size of the young generation in MB after allocations that survive, before and after the heap has grown. */
const growingProgram = `
import { getHeapSpaceStatistics } from "node:v8";
import { setTimeout } from "node:timers/promises";
import { adaptV8ToLoad } from ${JSON.stringify(heap)};
adaptV8ToLoad();
const kept = [];
function youngMegabytes() {
  for (let one = 0; one < 300_000; one += 1) kept[one] = { a: one, b: one, c: one, d: one };
  return getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size / 1e6;
}
const small = youngMegabytes();
globalThis.ballast = Array.from({ length: 10 }, () => new Array(1_000_000).fill(0));
gc();
// The first wait is for the finalizer, and the second ends after the next check.
await setTimeout(100);
await setTimeout(1_100);
// V8 doubles the young generation in steps, and a slow process gets fewer of them in one round.
const rounds = Array.from({ length: 5 }, youngMegabytes);
process.stdout.write(JSON.stringify([small, Math.max(...rounds)]));
`;

/** Runs a function until the process has become busy, and ends once TurboFan has compiled it. */
const busyProgram = `
import { setImmediate } from "node:timers/promises";
import { adaptV8ToLoad } from ${JSON.stringify(heap)};
adaptV8ToLoad();
const hot = (number) => (number * number) % 7;
const numbers = Array.from({ length: 20_000 }, (_, number) => number);
while (!%ActiveTierIsTurbofan(hot) && process.cpuUsage().user < 20e6) {
  // Unlike most built-in functions, this one is never inlined.
  Array.from(numbers, hot);
  await setImmediate();
}
process.stdout.write(String(%ActiveTierIsTurbofan(hot)));
`;

describe("a process that adapts V8 to its load", () => {
  it("lets its young generation grow only once its heap is large", () => {
    const args = ["--expose-gc", "--input-type=module", "-e", growingProgram];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.equal(stderr, "");
    const [small, large] = JSON.parse(stdout) as [number, number];
    // V8 reports a little less than the 16 MiB that it has grown to.
    assert.ok(small < 9 && large > 15, `${small} MB, then ${large} MB`);
  });

  it("fully optimizes the code that was already hot while it was quiet", () => {
    const args = ["--allow-natives-syntax", "--input-type=module", "-e", busyProgram];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.deepEqual([stdout, stderr], ["true", ""]);
  }).timeout(120_000);
});
