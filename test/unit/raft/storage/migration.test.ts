import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../../src/base/assert.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { systemRandom } from "../../../../src/base/random.ts";
import type { Cipher } from "../../../../src/raft/storage/cipher.ts";
import { DataKeys, newDataKey } from "../../../../src/raft/storage/data-keys.ts";
import { FileSnapshotStore } from "../../../../src/raft/storage/file-snapshot-store.ts";
import { LevelLog } from "../../../../src/raft/storage/level-log.ts";
import { everyFile, tempFolder } from "../../../support/folders.ts";
import { writeRaftFolderOfFormat1 } from "../../../support/raft/raft-v1-folder.ts";

describe("raft files of format 1", () => {
  let folder: string;
  let keys: DataKeys;

  beforeEach(() => {
    folder = tempFolder("raft-v1");
    writeRaftFolderOfFormat1(folder);
    keys = DataKeys.create(systemRandom);
  });

  async function read(cipher: Cipher = keys) {
    const log = await LevelLog.open(join(folder, "log"), { cipher });
    const { hardState, truncated, entries } = log.load();
    await log.close();
    const snapshots = await FileSnapshotStore.open(join(folder, "snapshots"), {
      cipher,
      log: silentLogger,
    });
    const [snapshot] = await snapshots.list();
    assert.ok(snapshot !== undefined);
    const parts: Uint8Array[] = [];
    for await (const part of snapshots.read(snapshot)) parts.push(part);
    return {
      hardState,
      truncated,
      entries: entries.map(({ term, type, data }) => `${term} ${type} ${Buffer.from(data)}`),
      snapshot: `${snapshot.index}: ${Buffer.concat(parts)}`,
    };
  }

  const normal = (term: number, index: number): string => `${term} normal secret ${term}.${index}`;
  const want = {
    hardState: { term: 3, vote: 8, commit: 32 },
    truncated: { index: 12, term: 1 },
    entries: [
      ...Array.from({ length: 18 }, (_, at) => normal(1, 13 + at)),
      ...[normal(2, 31), normal(2, 32), normal(3, 33)],
    ],
    snapshot: "12: secret state up to entry 12",
  };

  it("are encrypted when they are opened", async () => {
    assert.match(everyFile(folder), /secret/);
    assert.deepEqual(await read(), want);
    assert.doesNotMatch(everyFile(folder), /secret/);
    assert.deepEqual(await read(), want);
    await assert.rejects(read(DataKeys.create(systemRandom)), /which this manager does not have/);
  });

  it("can be written after that", async () => {
    const log = await LevelLog.open(join(folder, "log"), { cipher: keys });
    log.load();
    const entry = { index: 33, term: 4, type: "normal" as const, data: Buffer.from("new") };
    await log.write({ entries: [entry], sync: true });
    await log.compact(20);
    await log.close();
    const { entries, truncated } = await read();
    assert.deepEqual(truncated, { index: 20, term: 1 });
    assert.deepEqual(entries, [...want.entries.slice(8, 20), "4 normal new"]);
  });

  it("are encrypted again with each new key, so that the old one can be removed", async () => {
    assert.deepEqual(await read(), want);
    keys.add(newDataKey(systemRandom));
    assert.deepEqual(await read(), want);
    keys.forgetBefore(must(keys.keys.at(-1), "a key").id);
    assert.equal(keys.keys.length, 1);
    assert.deepEqual(await read(), want);
  });

  it("can be converted after an interruption between two records", async () => {
    const path = join(folder, "big");
    const count = 30;
    const log = await LevelLog.open(path, { cipher: keys });
    for (let index = 1; index <= count; index += 1) {
      const data = Buffer.alloc(30_000, index);
      const hardState = { term: 1, vote: 1, commit: index };
      await log.write({
        entries: [{ index, term: 1, type: "normal", data }],
        hardState,
        sync: true,
      });
    }
    await log.compact(3);
    await log.close();
    keys.add(newDataKey(systemRandom));
    let crashes = 0;
    for (let records = 0; ; records += 1) {
      try {
        const opened = await LevelLog.open(path, { cipher: failingAfter(records, keys) });
        await opened.close();
        break;
      } catch (error) {
        assert.match(String(error), /crash/);
        crashes += 1;
      }
    }
    assert.ok(crashes >= 5, `${crashes} crashes`);
    keys.forgetBefore(must(keys.keys.at(-1), "a key").id);
    const opened = await LevelLog.open(path, { cipher: keys });
    const { entries, truncated } = opened.load();
    await opened.close();
    assert.equal(truncated.index, 3);
    assert.deepEqual(
      entries.map(({ index, data }) => [index, data[0], data.length]),
      Array.from({ length: count - 3 }, (_, at) => [at + 4, at + 4, 30_000]),
    );
  });

  it("can be converted after an interruption behind a long record", async () => {
    const path = join(folder, "wide");
    const log = await LevelLog.open(path, { cipher: keys });
    for (const first of [1, 31]) {
      const entries = Array.from({ length: 30 }, (_, at) => {
        return { index: first + at, term: 1, type: "normal" as const, data: Buffer.alloc(30_000) };
      });
      const hardState = { term: 1, vote: 1, commit: first + 29 };
      await log.write({ entries, hardState, sync: true });
    }
    await log.close();
    keys.add(newDataKey(systemRandom));
    for (let records = 0; records < 4; records += 1) {
      await assert.rejects(LevelLog.open(path, { cipher: failingAfter(records, keys) }), /crash/);
    }
    const opened = await LevelLog.open(path, { cipher: keys });
    assert.equal(opened.load().entries.length, 60);
    await opened.close();
  });

  it("can be converted after an interruption at any other time", async () => {
    // An encryption that fails after this number of records simulates a crash there.
    for (let records = 0; records < 4; records += 1) {
      const copy = `${folder}-${records}`;
      cpSync(folder, copy, { recursive: true });
      try {
        const failing = failingAfter(records, keys);
        const path = join(copy, "log");
        if (records < 3) await assert.rejects(LevelLog.open(path, { cipher: failing }), /crash/);
        const log = await LevelLog.open(path, { cipher: keys });
        assert.equal(log.load().entries.length, want.entries.length, `after ${records}`);
        await log.close();
      } finally {
        rmSync(copy, { recursive: true, force: true });
      }
    }
  });
});

/** Fails after the given number of records, to simulate a crash there. */
function failingAfter(records: number, keys: DataKeys): Cipher {
  let left = records;
  return {
    encrypt(plain, context) {
      left -= 1;
      if (left < 0) throw new Error("crash");
      return keys.encrypt(plain, context);
    },
    open: (encrypted, context) => keys.open(encrypted, context),
    isCurrent: (encrypted) => keys.isCurrent(encrypted),
  };
}
