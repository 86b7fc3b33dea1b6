import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { open as openFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { systemClock } from "../../src/base/clock.ts";
import { streamChunkBytes } from "../../src/base/young-garbage.ts";
import { buffersMax } from "../../src/runtime/logs/search/chunk-buffers.ts";
import { LogSearches, searchesMax } from "../../src/runtime/logs/search/log-searches.ts";
import { type LineOptions, readLines } from "../../src/runtime/logs/whole-lines.ts";
import { FakeClock } from "../support/fakes/fake-clock.ts";
import { oneByOne } from "../support/one-by-one.ts";
import { deletedBytes } from "../support/open-files.ts";

describe("the search of a log", () => {
  const searches = new LogSearches();
  let folder: string;
  let path: string;
  let ending: AbortController;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "skep-search-"));
    path = join(folder, "container.log");
    ending = new AbortController();
  });
  afterEach(() => {
    ending.abort();
    rmSync(folder, { recursive: true });
  });

  const record = (atMs: number, text: string, kind = "stdout F") =>
    `${new Date(atMs).toISOString()} ${kind} ${text}\n`;
  const parts = (text: string) =>
    (text.match(/.{1,8192}/g) ?? []).map((part) => record(1, part, "stdout P")).join("");
  const open = (pattern: string) => searches.open(pattern, ending.signal);
  const lines = (options: LineOptions) =>
    oneByOne(
      readLines(
        { path, clock: systemClock, ended: new Promise(() => {}) },
        { ...options, signal: ending.signal },
      ),
    );
  async function texts(options: LineOptions): Promise<string[]> {
    const all = [];
    for await (const { data } of lines(options)) all.push(String(data));
    return all;
  }

  it("gives what a filter of all lines gives, across files, chunks and parts", async () => {
    const records = Array.from({ length: 3001 }, (_, n) => {
      const kind = `${n % 5 === 1 ? "stderr" : "stdout"} ${n % 3 === 0 ? "P" : "F"}`;
      // The clock jumps ahead, and back.
      return record(n === 40 ? 9e9 : n, `ü${n}${"-".repeat(n % 7 === 0 ? 2000 : 9)}`, kind);
    });
    for (const [index, name] of [".1", ".2", ""].entries())
      writeFileSync(path + name, records.slice(index * 1003, (index + 1) * 1003).join(""));
    const all = [];
    for await (const line of lines({})) all.push(line);
    for (const pattern of ["", "ü\\d+0-", "02-+ü", "10-", "(?i)77|(?i)stdout"]) {
      const search = open(pattern);
      for (const range of [{}, { sinceMs: 20, untilMs: 2500 }, { stderr: true }] as LineOptions[]) {
        const { sinceMs = 0, untilMs = Infinity, stderr } = range;
        const want: string[] = all
          .filter(({ atMs }) => atMs >= sinceMs && atMs <= untilMs)
          .filter(({ stream }) => !stderr || stream === "stderr")
          .map(({ data }) => String(data))
          .filter((text) => new RegExp(pattern.replaceAll("(?i)", "")).test(text));
        assert.deepEqual(await texts({ ...range, search }), want);
        for (const tail of [0, 1, 4, 700])
          assert.deepEqual(await texts({ ...range, search, tail }), tail ? want.slice(-tail) : []);
      }
    }
  });

  it("gives the lines around the matches that grep gives, across files and chunks", async function () {
    this.timeout(120_000);
    const drawn = fc.record({
      // The number of ordinary lines before each match. Long runs of them fill whole chunks.
      gaps: fc.array(fc.oneof(fc.nat(6), fc.nat(400)), { maxLength: 12 }),
      context: fc.record({ before: fc.oneof(fc.nat(4), fc.nat(100)), after: fc.nat(4) }),
      tail: fc.option(fc.integer({ min: 1, max: 5 }), { nil: undefined }),
      pattern: fc.constantFrom("needle", "ne+dle"),
      cuts: fc.tuple(fc.nat(500), fc.nat(500)),
      stderr: fc.boolean(),
      isUnfinished: fc.boolean(),
    });
    const property = fc.asyncProperty(drawn, async (given) => {
      const { gaps, context, tail, pattern, cuts, stderr, isUnfinished } = given;
      const words = [...gaps.flatMap((gap) => [...Array(gap).fill("hay"), "needle"]), "hay", "hay"];
      const written = words
        .slice(0, words.length - (gaps.length % 3))
        .map((word, n, { length }) => ({
          text: `${n} ${word} ${"-".repeat(n % 3 === 0 ? 5_000 : 0)}`,
          stream: n % 4 === 1 ? "stdout" : "stderr",
          isOpen: isUnfinished && n === length - 1,
        }));
      const records = written.map(({ text, stream, isOpen }, n) =>
        n % 50 === 7 && !isOpen
          ? record(n, text.slice(0, 4), `${stream} P`) + record(n, text.slice(4), `${stream} F`)
          : record(n, text, `${stream} ${isOpen ? "P" : "F"}`),
      );
      const bounds = [0, cuts[0], cuts[0] + cuts[1], Infinity];
      for (const [index, name] of [".1", ".2", ""].entries())
        writeFileSync(path + name, records.slice(bounds[index], bounds[index + 1]).join(""));
      const all = written.filter(({ stream }) => !stderr || stream === "stderr");
      const matches = all
        .flatMap(({ text }, at) => (text.includes("needle") ? at : []))
        .slice(-(tail ?? 0));
      const want = all.flatMap(({ text }, at) =>
        matches.some((match) => at >= match - context.before && at <= match + context.after)
          ? `${matches.includes(at) ? ":" : "-"}${text.split(" ")[0]}`
          : [],
      );
      const ended = new AbortController();
      const search = searches.open(pattern, ended.signal, context);
      const got = await Array.fromAsync(
        lines({ search, stderr, ...(tail && { tail }) }),
        ({ data, isContext }) => `${isContext ? "-" : ":"}${String(data).split(" ")[0]}`,
      ).finally(() => ended.abort());
      assert.deepEqual(got, want);
    });
    await fc.assert(property, { numRuns: 60 });
  });

  it("finds a word across the parts of a long line, and after damage", async () => {
    const long = `${"x".repeat(16_381)}needle${"y".repeat(200_000)}`;
    const huge = `${"x".repeat(2 ** 20 + 8189)}needle`;
    const [one, two] = [long, huge].map((text) => parts(text) + record(1, ""));
    writeFileSync(path, `${one}${"\0".repeat(300_000)}\nneedle\n${two}`);
    const found = await texts({ search: open("needle"), tail: 5 });
    assert.deepEqual(found, [`${long}\n`, `${"x".repeat(4093)}needle\n`]);
  });

  it("matches the text that people see, and passes on the bytes", async () => {
    const text = "\x1b[31mÄRGER\x1b[0m here\r";
    writeFileSync(path, record(1, text) + record(2, "other"));
    assert.deepEqual(await texts({ search: open("(?i)^ärger here$|stdout") }), [`${text}\n`]);
  });

  it("finds plain text across colours, parts and cases", async () => {
    const hits = ["a.\x1b[1msk", "A.SK", "a.\u017fk", "a.s\u212a"];
    const records = hits.map((text) => record(1, "a-sk") + record(1, text)).join("");
    writeFileSync(
      path,
      `\n${records}${parts("a.")}${record(1, "no", "stderr F")}${record(1, "sk")}`,
    );
    assert.deepEqual(
      await texts({ search: open("(?i)a\\.sk") }),
      [...hits, "a.sk"].map((text) => `${text}\n`),
    );
  });

  it("reads no further log while the lines of four wait, and is not held up by quiet ones", async () => {
    writeFileSync(path, record(1, "hit"));
    const search = open("");
    const follow = () => lines({ search, follow: true });
    const first = Array.from({ length: buffersMax }, follow);
    await Promise.all(first.map((log) => log.next()));
    search.hasWorked();
    const last = texts({ search });
    for (let round = 0; round < 3; round += 1) await texts({ search: open("") });
    assert.equal(search.hasWorked(), false);
    const quiet = Promise.allSettled(first.map((log) => log.next()));
    assert.deepEqual(await last, ["hit\n"]);
    ending.abort();
    await quiet;
  });

  it("follows after the last matches, also into a new file", async () => {
    writeFileSync(path, record(1, "hit 1") + record(2, "hit 2") + record(3, "h", "stdout P"));
    const log = lines({ search: open("hit"), tail: 1, follow: true });
    const next = async () => String((await log.next()).value?.data);
    assert.equal(await next(), "hit 2\n");
    appendFileSync(path, record(4, "it 3") + record(5, "miss"));
    renameSync(path, `${path}.1`);
    writeFileSync(path, record(6, "hit 4"));
    assert.deepEqual([await next(), await next()], ["hit 3\n", "hit 4\n"]);
    await log.return();
  });

  for (const tail of [undefined, 300]) {
    it(`tells a stalled reader what was deleted meanwhile, with a tail of ${tail}`, async () => {
      const clock = new FakeClock();
      writeFileSync(`${path}.1`, record(1, `hit ${"-".repeat(1000)}`).repeat(300));
      writeFileSync(path, record(2, "last hit"));
      const source = { path, clock, ended: Promise.resolve() };
      const log = readLines(source, { search: open("hit"), ...(tail && { tail }) });
      await log.next();
      rmSync(`${path}.1`);
      clock.advance(5_000);
      assert.equal(deletedBytes("self", folder), 0);
      const rest = await Array.fromAsync(oneByOne(log), ({ data }) => String(data));
      assert.match(rest.join(""), /^skep: 189kB of this log are missing here.*\nlast hit\n$/);
    });
  }

  it("finishes a pattern on which backtracking would not", async () => {
    writeFileSync(path, record(1, `${"a".repeat(5000)}!`));
    assert.deepEqual(await texts({ search: open("^(a+)+$") }), []);
  });

  it("reports its work, and ends in the middle of it", async () => {
    const search = open("x");
    const partialLines = { stdout: undefined, stderr: undefined };
    const job = {
      chunk: undefined,
      partialLines,
      streams: [],
      sinceMs: 0,
      untilMs: 0,
      onlyCounts: true,
    };
    assert.equal(search.hasWorked(), false);
    const filtering = search.filterChunk(job);
    assert.deepEqual([search.hasWorked(), search.hasWorked()], [true, true]);
    ending.abort();
    await assert.rejects(filtering, { code: "CANCELLED" });
  });

  it("skips to the chunk with the next match, and leaves a failed read to the daemon", async () => {
    const misses = record(1, "-".repeat(1000)).repeat(200);
    writeFileSync(path, misses + record(2, "hit") + misses);
    const search = open("hit");
    const job = { offset: 0, streams: ["stdout"] as const, sinceMs: 0, untilMs: 9 };
    const file = await openFile(path);
    const offset = await search.skipChunks({ ...job, fd: file.fd }).finally(() => file.close());
    assert.equal(offset, misses.lastIndexOf("\n", streamChunkBytes - 1) + 1);
    assert.equal(await search.skipChunks({ ...job, fd: -1 }), 0);
  });

  it("limits patterns, and the searches that run at once", async () => {
    for (const pattern of ["(", "(a)\\1", "x".repeat(501), "(abcd){1000}"])
      await assert.rejects(searches.check(pattern), /invalid pattern/);
    for (let count = 0; count < searchesMax; count += 1) open("x");
    assert.throws(() => open("x"), { code: "RESOURCE_EXHAUSTED" });
    ending.abort();
    ending = new AbortController();
    assert.ok(open("x").hasPattern);
  });
});
