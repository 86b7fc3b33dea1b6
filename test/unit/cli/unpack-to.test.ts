import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import tar from "tar-stream";
import { unpackTo } from "../../../src/cli/volume/unpack-to.ts";

const progress = { add: () => {}, warnSkipped: () => {} };
const mtime = new Date("2020-01-02T03:04:05Z");
const setgid = 0o2000;
const modes = { ".": 0o555, "./ro": 0o555, "./ro/group": 0o2775, "./tmp": 0o1777 };

function archiveWith(content: string): Readable {
  const pack = tar.pack();
  for (const [name, mode] of Object.entries(modes)) {
    pack.entry({ name: `${name}/`, type: "directory", mode, mtime });
    pack.entry({ name: `${name}/file` }, content);
  }
  pack.finalize();
  return Readable.from(pack);
}

/** Runs `work` without root's right to write everywhere. */
async function asOrdinaryUser(work: (target: string) => Promise<void>): Promise<void> {
  const uid = process.geteuid?.() ?? 0;
  process.seteuid?.(uid || 65_534);
  const folder = mkdtempSync("/tmp/skep-unpack-");
  try {
    await work(join(folder, "to"));
    for (const name of Object.keys(modes)) chmodSync(join(folder, "to", name), 0o700);
  } finally {
    process.seteuid?.(uid);
    rmSync(folder, { recursive: true });
  }
}

describe("a copy out of a volume", () => {
  it("keeps the times of folders and their modes without setgid, also when it is repeated", () =>
    asOrdinaryUser(async (target) => {
      for (const content of ["first", "second"]) {
        await unpackTo(target, archiveWith(content), progress);
        for (const [name, mode] of Object.entries(modes)) {
          const stats = statSync(join(target, name));
          assert.deepEqual([name, stats.mode & 0o7777, stats.mtime], [name, mode & ~setgid, mtime]);
          assert.equal(readFileSync(join(target, name, "file"), "utf8"), content);
        }
      }
    }));

  it("leaves the modes of existing folders", () =>
    asOrdinaryUser(async (target) => {
      mkdirSync(join(target, "tmp"), { mode: 0o700, recursive: true });
      chmodSync(target, 0o500);
      await unpackTo(target, archiveWith("text"), progress);
      assert.equal(statSync(target).mode & 0o7777, 0o500);
      assert.equal(statSync(join(target, "tmp")).mode & 0o7777, 0o700);
    }));
});
