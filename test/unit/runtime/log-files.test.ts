import assert from "node:assert/strict";
import { linkSync, mkdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attachGrace, planClosing, readerGrace } from "../../../src/runtime/logs/deleted-files.ts";
import { LogFiles } from "../../../src/runtime/logs/log-files.ts";
import { parseRecords } from "../../../src/runtime/logs/log-parser.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";
import { deletedBytes } from "../../support/open-files.ts";

const MiB = 2 ** 20;

describe("the deleted files that a reader must close", () => {
  const large = [40 * MiB, 10 * MiB, 40 * MiB];
  for (const { name, sizes, idleMs = 0, isRemoved = false, grace = readerGrace, want } of [
    { name: "are none after a short pause", sizes: [1, 1], idleMs: 4_000, want: 0 },
    { name: "are all after a stall", sizes: [1, 1], idleMs: 5_000, want: 2 },
    { name: "exclude the last one, however large", sizes: [900 * MiB], want: 0 },
    { name: "are the oldest, when they are too large", sizes: large, want: 1 },
    { name: "are the oldest, when there are too many", sizes: Array(260).fill(1), want: 4 },
    { name: "are none of a removed log", sizes: large, idleMs: 59_000, isRemoved: true, want: 0 },
    { name: "are all after a long stall", sizes: large, idleMs: 60_000, isRemoved: true, want: 3 },
    { name: "are none while attached", sizes: large, idleMs: 9e9, grace: attachGrace, want: 0 },
    { name: "have a limit then", sizes: [2 ** 30, 1, 1], grace: attachGrace, want: 1 },
  ]) {
    it(name, () => assert.equal(planClosing(sizes, { idleMs, isRemoved }, grace), want));
  }
});

describe("the log files of a reader", () => {
  const folder = join(tempFolder("files"), "container");
  const path = join(folder, "container.log");
  let clock: FakeClock;
  let files: LogFiles;
  let position: number;

  beforeEach(() => {
    mkdirSync(folder, { recursive: true });
    clock = new FakeClock();
    files = new LogFiles({ path, clock, ended: Promise.resolve() });
    position = 0;
  });
  afterEach(() => {
    files.close();
    assert.deepEqual([deletedBytes("self", folder), clock.pending], [0, 0]);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Each record has 40 bytes. */
  const record = (digit: number) => `1970-01-01T00:00:0${digit}.0000000Z stdout F ${digit}\n`;
  const replace = (digits: number[], bytes?: number) => {
    writeFileSync(`${path}.tmp`, digits.map(record).join(""));
    if (bytes !== undefined) truncateSync(`${path}.tmp`, bytes); // It is sparse, and takes no space.
    renameSync(`${path}.tmp`, path);
    files.openNewest();
  };
  /** Reads one record. A gap is "(SIZE)". */
  const next = async (): Promise<string | undefined> => {
    const chunk = await files.read(position, 41);
    if (chunk === undefined) return undefined;
    position = chunk.next;
    files.closeBefore(position);
    const gap = /skep: (\S+) of this log are missing/.exec(String(chunk.notice?.data));
    const texts = parseRecords(chunk.records).map(({ data }) => String(data).trim());
    return `${gap ? `(${gap[1]})` : ""}${texts.join("")}`;
  };
  const rest = async (): Promise<string> => {
    const text = await next();
    return text === undefined ? "" : text + (await rest());
  };

  it("are each read once, in order, by a reader that keeps reading", async () => {
    assert.equal(await next(), undefined);
    let text = "";
    for (const digit of [1, 3, 5, 7]) {
      replace([digit, digit + 1]);
      files.openNewest();
      clock.advance(4_000);
      text += await next();
    }
    assert.equal(text + (await rest()), "12345678");
    assert.equal(deletedBytes("self", folder), 0);
  });

  it("take no space once they are deleted and the reader stalls, even the one that it has begun", async () => {
    replace([1, 2]);
    assert.equal(await next(), "1");
    replace([3]);
    assert.equal(deletedBytes("self", folder), 80);
    clock.advance(5_000);
    assert.equal(deletedBytes("self", folder), 0);
    for (const digit of [4, 5]) replace([digit]);
    assert.equal(deletedBytes("self", folder), 0);
    assert.equal(await rest(), "(120B)5");
  });

  it("stay open for a stalled reader while they are on disk", async () => {
    for (const digit of [1, 2, 3, 4]) {
      replace([digit]);
      if (digit !== 3) linkSync(path, `${path}.${digit}`);
    }
    rmSync(`${path}.1`);
    clock.advance(5_000);
    assert.equal(await rest(), "(40B)2(40B)4");
  });

  it("take a bounded space while the reader is slow", async () => {
    for (const digit of [1, 2, 3, 4, 5]) replace([digit], 10 * MiB);
    assert.equal(deletedBytes("self", folder), 20 * MiB);
    assert.equal(await next(), "(21MB)3");
  });

  it("date a gap by the record after it", async () => {
    for (const digit of [1, 2]) replace([digit]);
    clock.advance(5_000);
    const { atMs, stream } = (await files.read(0, 99))?.notice ?? {};
    assert.deepEqual([atMs, stream], [2_000, "stderr"]);
  });

  it("are closed some time after their container was removed", async () => {
    replace([1, 2, 3]);
    rmSync(folder, { recursive: true });
    clock.advance(59_000);
    assert.equal(await next(), "1");
    clock.advance(60_000);
    assert.equal(deletedBytes("self", folder), 0);
    assert.equal(await rest(), "(80B)");
  });

  it("are not closed during a read", async () => {
    replace([1, 2]);
    const reading = next();
    replace([3]);
    clock.advance(5_000);
    assert.equal((await reading) + (await rest()), "123");
  });
});
