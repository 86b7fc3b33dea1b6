import assert from "node:assert/strict";
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { LogEntry } from "../../../src/runtime/logs/log-parser.ts";
import { type LogOptions, readLog } from "../../../src/runtime/logs/log-reader.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";
import { oneByOne } from "../../support/one-by-one.ts";

describe("reading a log that is replaced when it is full", () => {
  const root = tempFolder("log");
  const folder = join(root, "container");
  const path = join(folder, "container.log");
  const logs: AsyncGenerator<LogEntry, void>[] = [];
  let end: () => void;
  let ended: Promise<void>;

  beforeEach(() => {
    mkdirSync(folder);
    ended = new Promise((resolve) => {
      end = resolve;
    });
  });
  afterEach(async () => {
    end();
    for (const log of logs.splice(0)) await log.return();
    const left = openFilesBelow(folder);
    rmSync(folder, { recursive: true, force: true });
    assert.deepEqual(left, [], "files were left open");
  });

  const lines = (...texts: string[]) =>
    texts.map((text) => `2026-11-21T06:57:14.797810109+00:00 stdout F ${text}\n`).join("");

  /** As conmon does it: a new file under another name, then renamed into the place of the full one. */
  const replace = (content: string) => {
    writeFileSync(`${path}.tmp`, "");
    renameSync(`${path}.tmp`, path);
    appendFileSync(path, content);
  };

  const open = (options: LogOptions) => {
    const log = oneByOne(readLog({ path, ended, clock: new FakeClock() }, options));
    logs.push(log);
    return log;
  };

  it("reads output that was written just before the replacement", async () => {
    writeFileSync(path, lines("a"));
    const log = open({ follow: true });
    assert.equal(await nextText(log), "a\n");
    const next = nextText(log);
    // It has asked for more already. While we hold the thread it is told that there is none.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    appendFileSync(path, lines("b"));
    replace(lines("c"));
    end();
    assert.equal(await next, "b\n");
    assert.deepEqual(await restOf(log), ["c\n"]);
  });

  it("reads all files, even slowly and after the container was removed", async () => {
    writeFileSync(path, lines("a", "b"));
    const log = open({ follow: true });
    assert.equal(await nextText(log), "a\n");
    for (const text of ["c", "d", "e"]) {
      replace(lines(text));
      await settle();
    }
    end();
    rmSync(folder, { recursive: true });
    assert.deepEqual(await restOf(log), ["b\n", "c\n", "d\n", "e\n"]);
  });

  it("tells of a file that was replaced before it could be opened", async () => {
    writeFileSync(path, lines("a"));
    const log = open({ follow: true });
    assert.equal(await nextText(log), "a\n");
    for (const text of ["b", "c"]) replace(lines(text));
    await settle();
    end();
    assert.match((await restOf(log)).join(""), /^skep: parts of this log are missing.*\nc\n$/);
  });

  it("reads a log that is created later, and the files that replace it", async () => {
    const log = open({ follow: true });
    const first = nextText(log);
    await settle();
    writeFileSync(path, lines("a"));
    assert.equal(await first, "a\n");
    replace(lines("b"));
    end();
    assert.deepEqual(await restOf(log), ["b\n"]);
  });

  it("begins at the tail, and follows the log from there", async () => {
    writeFileSync(path, lines("a", "b", "c"));
    const log = open({ follow: true, tail: 2 });
    assert.equal(await nextText(log), "b\n");
    replace(lines("d", "e", "f"));
    end();
    assert.deepEqual(await restOf(log), ["c\n", "d\n", "e\n", "f\n"]);
  });

  it("begins at a position, or at the beginning of a newer file", async () => {
    writeFileSync(path, lines("a", "b"));
    const fromByte = lines("a").length;
    assert.deepEqual(await restOf(open({ fromByte })), ["b\n"]);
    replace(lines("c"));
    assert.deepEqual(await restOf(open({ fromByte: 2 * fromByte })), ["c\n"]);
  });

  it("ends at the end of the current file without follow", async () => {
    assert.deepEqual(await restOf(open({})), []);
    writeFileSync(path, lines("a", "b"));
    const log = open({});
    assert.equal(await nextText(log), "a\n");
    replace(lines("c"));
    assert.deepEqual(await restOf(log), ["b\n"]);
  });

  it("stops when the caller aborts", async () => {
    writeFileSync(path, lines("a", "b"));
    const stop = new AbortController();
    const aborted = open({ follow: true, signal: stop.signal });
    const returned = open({ follow: true });
    assert.equal(await nextText(aborted), "a\n");
    assert.equal(await nextText(returned), "a\n");
    replace(lines("c"));
    await settle();
    stop.abort();
    assert.deepEqual(await restOf(aborted), ["b\n"]); // of the piece that was read already
    await returned.return();
    assert.deepEqual(openFilesBelow(folder), []);
  });

  it("reports an error when the new file cannot be opened", async () => {
    writeFileSync(path, lines("a"));
    const log = open({ follow: true });
    assert.equal(await nextText(log), "a\n");
    symlinkSync("container.log", `${path}.tmp`);
    renameSync(`${path}.tmp`, path);
    await assert.rejects(restOf(log), { code: "ELOOP" });
  });
});

const textOf = ({ data }: LogEntry) => Buffer.from(data).toString();

async function nextText(log: AsyncGenerator<LogEntry, void>): Promise<string | undefined> {
  const { value } = await log.next();
  return value === undefined ? undefined : textOf(value);
}

async function restOf(log: AsyncGenerator<LogEntry, void>): Promise<string[]> {
  const texts: string[] = [];
  for await (const entry of log) texts.push(textOf(entry));
  return texts;
}

function openFilesBelow(folder: string): string[] {
  return readdirSync("/proc/self/fd").flatMap((fd) => {
    try {
      const target = readlinkSync(`/proc/self/fd/${fd}`);
      return target.startsWith(folder) ? [target] : [];
    } catch {
      return []; // The folder's own descriptor is closed by now.
    }
  });
}
