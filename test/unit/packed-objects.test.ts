import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** An object that is only spread to keep the formatter from giving each field a line, which hides a file's length. */
const packed = /\.\.\.\{\s*[\w"[.]/;
const source = join(import.meta.dirname, "../../../src");

describe("objects that are packed into one line", () => {
  it("are not in the source tree", () => {
    const wrong = readdirSync(source, { recursive: true, encoding: "utf8" })
      .filter((path) => /\.tsx?$/.test(path) && !path.startsWith("gen/"))
      .filter((path) => packed.test(readFileSync(join(source, path), "utf8")));
    assert.deepEqual(wrong, []);
  });

  it("are told from fields that depend on a condition", () => {
    assert.match("  ...{ a, b: 1 },", packed);
    assert.doesNotMatch("  ...(a && { a }),", packed);
  });
});
