import assert from "node:assert/strict";
import { cp, mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isClusterError } from "../../../../src/base/errors.ts";
import { systemRandom } from "../../../../src/base/random.ts";
import type { Entry } from "../../../../src/raft/core/types.ts";
import { DataKeys } from "../../../../src/raft/storage/data-keys.ts";
import { HighWaterMark } from "../../../../src/raft/storage/high-water.ts";
import { LevelLog } from "../../../../src/raft/storage/level-log.ts";
import type { LoadedLog } from "../../../../src/raft/storage/raft-storage.ts";
import { tempFolder } from "../../../support/folders.ts";
import { until } from "../../../support/until.ts";

const count = 40;
const segments = ["segment-0", "segment-1"];
const cipher = DataKeys.create(systemRandom);

describe("a damaged raft log", function () {
  this.timeout(30_000);
  const folder = tempFolder("level-log");
  /** The state after `kill -9`: everything is in the segments. */
  let killed: string;
  /** The state after an orderly shutdown: everything is in the database too. */
  let closed: string;
  /** The state of the first version with encrypted records: everything is in the database only. */
  let alone: string;

  before(async () => {
    [killed, closed, alone] = ["killed", "closed", "alone"].map((name) => join(folder, name)) as [
      string,
      string,
      string,
    ];
    const log = await LevelLog.open(closed, { cipher });
    for (let index = 1; index <= count; index += 1) {
      const hardState = { term: 1, vote: 1, commit: index };
      await log.write({ entries: [entryAt(index)], hardState, sync: true });
    }
    // The node writes again within a tick, and does not wait for the high-water mark.
    await log.write({ entries: [], hardState: { term: 1, vote: 1, commit: count }, sync: false });
    const markPath = join(closed, "high-water");
    await until("the mark", 5_000, () => HighWaterMark.read(markPath) === count + 1);
    await cp(closed, killed, { recursive: true });
    await log.close();
    await cp(closed, alone, { recursive: true });
    for (const name of segments) await rm(join(alone, name));
    await writeFile(join(alone, "format"), "2\n");
  });

  async function opened(
    original: string,
    change: (copy: string) => Promise<void>,
  ): Promise<LoadedLog | Error> {
    const copy = await mkdtemp(join(folder, "copy-"));
    await cp(original, copy, { recursive: true });
    await change(copy);
    try {
      const log = await LevelLog.open(copy, { cipher });
      const loaded = log.load();
      await log.close();
      return loaded;
    } catch (error) {
      assert.ok(error instanceof Error);
      return error;
    } finally {
      await rm(copy, { recursive: true });
    }
  }

  function assertRefused(result: LoadedLog | Error, what: string): void {
    assert.ok(result instanceof Error, `${what} went unnoticed`);
    assert.ok(isClusterError(result, "DATA_LOSS"), `${what}: ${result.message}`);
    assert.match(result.message, /demote and remove this node/);
  }

  function assertWhole(result: LoadedLog | Error): void {
    assert.ok(!(result instanceof Error), String(result));
    assert.deepEqual(
      result.entries.map(({ index }) => index),
      Array.from({ length: count }, (_, at) => at + 1),
    );
  }

  it("opens when it is intact", async () => {
    for (const original of [killed, closed, alone]) {
      assertWhole(await opened(original, async () => {}));
    }
  });

  it("does not open with a changed byte in the segments, and the error explains the repair", async () => {
    const bytes = await readFile(join(killed, "segment-0"));
    const end = usedBytes(bytes);
    assert.ok(end > count * 100);
    for (let at = 3; at < end; at += Math.floor(end / 24)) {
      const result = await opened(killed, (copy) => flip(join(copy, "segment-0"), at));
      assertRefused(result, `byte ${at}`);
    }
  });

  it("does not open with a changed byte in the database, unless the segments contain the data", async () => {
    const wal = await walOf(alone);
    const { length } = await readFile(join(alone, wal));
    for (let at = 3; at < length; at += Math.floor(length / 12)) {
      const result = await opened(alone, (copy) => flip(join(copy, wal), at));
      assertRefused(result, `byte ${at}`);
      const healed = await opened(closed, (copy) => flip(join(copy, wal), at));
      if (!(healed instanceof Error)) assertWhole(healed);
    }
  });

  it("never opens without acknowledged entries", async () => {
    const wal = await walOf(alone);
    const lengths = {
      [wal]: (await readFile(join(alone, wal))).length,
      "segment-0": usedBytes(await readFile(join(killed, "segment-0"))),
    };
    for (const [name, length] of Object.entries(lengths)) {
      const original = name === wal ? alone : killed;
      for (const cut of [9, 50, Math.floor(length / 2), length]) {
        const result = await opened(original, (copy) => truncate(join(copy, name), length - cut));
        assert.ok(isClusterError(result, "DATA_LOSS"), `${name}, cut of ${cut}`);
      }
    }
    for (const name of ["segment-0", "log"]) {
      const result = await opened(killed, (copy) => rm(join(copy, name), { recursive: true }));
      assert.ok(isClusterError(result, "DATA_LOSS"), `without ${name}`);
    }
  });

  it("opens without an incomplete write that was not acknowledged", async () => {
    const before = await mkdtemp(join(folder, "before-"));
    await cp(killed, before, { recursive: true });
    // After a power loss during a write, the high-water mark is still that of the previous write.
    const mark = await readFile(join(killed, "high-water"));
    const log = await LevelLog.open(before, { cipher });
    await log.write({ entries: [entryAt(count + 1)], sync: true });
    // Nothing follows the record yet.
    const torn = await mkdtemp(join(folder, "torn-"));
    await cp(before, torn, { recursive: true });
    await log.close();
    const segment = join(torn, "segment-0");
    await flip(segment, usedBytes(await readFile(segment)) - 9);
    await writeFile(join(torn, "high-water"), mark);
    const again = await LevelLog.open(torn, { cipher });
    assert.equal(again.load().entries.length, count);
    await again.write({ entries: [entryAt(count + 1)], sync: true });
    await again.close();
    const whole = await LevelLog.open(torn, { cipher });
    assert.equal(whole.load().entries.length, count + 1);
    await whole.close();
  });

  it("can be opened by one process only", async () => {
    const copy = join(folder, "held");
    const log = await LevelLog.open(copy, { cipher });
    await assert.rejects(LevelLog.open(copy, { cipher }), (error) => isClusterError(error));
    await log.close();
  });
});

/** Returns the content up to the last byte that is not zero. */
function usedBytes(bytes: Buffer): number {
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end -= 1;
  return end;
}

async function flip(path: string, at: number): Promise<void> {
  const bytes = await readFile(path);
  bytes[at] = (bytes[at] ?? 0) ^ 0x10;
  await writeFile(path, bytes);
}

/** Returns the file in the log's folder that LevelDB writes to. */
async function walOf(folder: string): Promise<string> {
  const names = await readdir(join(folder, "log"));
  const wals = names.filter((name) => /^\d+\.log$/.test(name)).sort();
  const last = wals.at(-1);
  assert.ok(last !== undefined);
  return join("log", last);
}

function entryAt(index: number): Entry {
  return { index, term: 1, type: "normal", data: Buffer.alloc(100, index) };
}
