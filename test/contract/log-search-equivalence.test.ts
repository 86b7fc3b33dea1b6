import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { RE2JS } from "re2js";
import { systemClock } from "../../src/base/clock.ts";
import { withoutColours } from "../../src/base/colour-codes.ts";
import { streamChunkBytes } from "../../src/base/young-garbage.ts";
import { literalsOf } from "../../src/runtime/logs/search/literals.ts";
import { LogSearches } from "../../src/runtime/logs/search/log-searches.ts";
import { compilePattern } from "../../src/runtime/logs/search/pattern.ts";
import { type LineOptions, readLines } from "../../src/runtime/logs/whole-lines.ts";
import { oneByOne } from "../support/one-by-one.ts";

const patterns = [
  ...["timeout", "(?i)timeout", "größe", "(?i)größe", "日本|timeout", "(?i)task"],
  ...['"a\\\\nb"', "\\\\u00f6", "^time.*t$"],
  // These also occur in the prefix of a record.
  ...["stdout", "1970", "F time"],
];
const texts = [
  ...["timeout", "TimeOut", "time", "out", "time\x1b[1mout", "größe", "GRÖẞE", "日本", "tas\u212a"],
  ...['{"m":"a\\nb"}', '{"m":"gr\\u00f6\\u00dfe"}', "stdout", "HTTP ", "\r", ""],
];

/** A line that is cut into records at arbitrary bytes, with filler of up to three chunks between its records. */
const lineArbitrary = fc.record({
  words: fc.array(fc.constantFrom(...texts), { minLength: 1, maxLength: 2 }),
  stream: fc.constantFrom("stdout", "stderr"),
  atMs: fc.integer({ min: 1, max: 9 }),
  cut: fc.option(fc.nat(8), { freq: 2 }),
  fillerChunks: fc.constantFrom(0, 0, 0.99, 1.5, 3),
  startsFile: fc.boolean(),
});
type TestLine = typeof lineArbitrary extends fc.Arbitrary<infer Value> ? Value : never;

describe("a search that skips parts of a log", () => {
  let folder: string;
  const ending = new AbortController();

  before(() => {
    folder = mkdtempSync(join(tmpdir(), "skep-search-"));
  });
  after(() => {
    ending.abort();
    rmSync(folder, { recursive: true });
  });

  async function read(path: string, options: LineOptions): Promise<string[]> {
    const source = { path, clock: systemClock, ended: new Promise<never>(() => {}) };
    const all = [];
    for await (const { data, atMs, stream } of oneByOne(readLines(source, options)))
      all.push(`${atMs} ${stream} ${data}`);
    return all;
  }

  for (const pattern of patterns) {
    it(`finds what RE2 finds in each line for ${pattern}`, async () => {
      const search = new LogSearches().open(pattern, ending.signal);
      const compiled = RE2JS.compile(pattern);
      const matches = (line: string) =>
        compiled.test(withoutColours(line.replace(/^\d+ \w+ |\r?\n$/g, "")));
      const lines = fc.array(lineArbitrary, { minLength: 4, maxLength: 12 });
      const property = fc.property(lines, fc.nat(4), async (given, tail) => {
        const path = writeLog(mkdtempSync(join(folder, "log-")), given);
        const all = (await read(path, {})).filter((line) => !line.startsWith("0 "));
        const want = all.filter(matches);
        assert.deepEqual(await read(path, { search }), want);
        assert.deepEqual(await read(path, { search, tail: tail + 1 }), want.slice(-tail - 1));
        const late = want.filter((line) => /^[5-9] stderr/.test(line));
        assert.deepEqual(await read(path, { search, sinceMs: 5, stderr: true }), late);
      });
      await fc.assert(property, { numRuns: 8 });
    }).timeout(120_000);
  }
});

describe("a pattern of literals", () => {
  it("always compiles, and its prefilters hit each line that it matches", async () => {
    const unit = fc.constantFrom("a", "K", "ß", "𐐀", " ", "-", "|", "\\|", "\\\\", "\\(", "|(?i)");
    const pattern = fc.string({ unit, minLength: 1, maxLength: 5 });
    const line = fc.string({ unit: fc.constantFrom(..."aAkK\u212aßẞ𐐀𐐨 -|\\(") });
    const property = fc.property(pattern, line, (given, text) => {
      fc.pre(literalsOf(given) !== undefined);
      const { matches, prefilters } = compilePattern(given);
      const bytes = Buffer.from(text).toString("latin1");
      if (matches(text)) assert.ok(prefilters?.some((one) => bytes.search(one) >= 0) ?? true);
    });
    await fc.assert(property, { numRuns: 2_000 });
  });
});

/** The filler has the time 0, and matches no pattern. */
function writeLog(folder: string, lines: readonly TestLine[]): string {
  const files: Buffer[][] = [[]];
  const add = (atMs: number, kind: string, bytes: Buffer) =>
    files.at(-1)?.push(Buffer.from(`${new Date(atMs).toISOString()} ${kind} `), bytes, newline);
  for (const { words, stream, atMs, cut, fillerChunks, startsFile } of lines) {
    const bytes = Buffer.from(words.join(""));
    if (cut !== null) add(atMs, `${stream} P`, bytes.subarray(0, cut));
    for (let left = fillerChunks * streamChunkBytes; left > 0; left -= filler.length)
      add(0, stream === "stdout" ? "stderr F" : "stdout F", filler);
    if (startsFile) files.push([]);
    add(atMs, `${stream} F`, bytes.subarray(cut ?? 0));
  }
  const path = join(folder, "container.log");
  for (const [index, file] of files.entries())
    writeFileSync(index === files.length - 1 ? path : `${path}.${index + 1}`, Buffer.concat(file));
  return path;
}

const newline = Buffer.from("\n");
const filler = Buffer.alloc(4_000, "-");
