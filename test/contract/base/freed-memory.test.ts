import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

const freedMemory = new URL("../../../src/base/freed-memory.js", import.meta.url).href;

/** Fills 100 MB in pieces of 200 KB, drops all but each tenth, and tells how many MB the process has given back. */
const program = `
import { setTimeout } from "node:timers/promises";
import { returnFreedMemory } from ${JSON.stringify(freedMemory)};
if (process.argv[1] === "given back") returnFreedMemory();
const collected = async () => {
  await setTimeout(10);
  gc();
  await setTimeout(200);
  return process.memoryUsage().rss / 1e6;
};
let pieces = [Buffer.alloc(30_000_000, 1)]; // once it is freed, the C library keeps what is smaller
pieces = [];
await collected();
for (let one = 0; one < 500; one += 1) pieces.push(Buffer.alloc(200_000, 1));
const before = await collected();
for (let one = 0; one < 500; one += 1) if (one % 10 !== 0) pieces[one] = undefined;
process.stdout.write(String(Math.round(before - (await collected()))));
`;

describe("freed memory between used memory", () => {
  it("returns to the system with the setting", () => {
    const [asEver, givenBack] = ["as ever", "given back"].map((how) => {
      const args = ["--expose-gc", "--input-type=module", "-e", program, how];
      const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
      assert.equal(stderr, "");
      return Number(stdout);
    }) as [number, number];
    assert.ok(givenBack - asEver > 50, `${asEver} MB, then ${givenBack} MB`);
  });
});
