import assert from "node:assert/strict";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { WriteBack } from "../../../../src/raft/storage/write-back.ts";
import { tempFolder } from "../../../support/folders.ts";

const mebibyte = 1024 * 1024;

describe("writing a file to disk while it grows", () => {
  const folder = tempFolder("write-back");

  /** Counts the syncs of a file handle. */
  function counting(file: FileHandle): { readonly file: FileHandle; syncs: number } {
    const counted = { file, syncs: 0 };
    const datasync = file.datasync.bind(file);
    file.datasync = async () => {
      counted.syncs += 1;
      await datasync();
    };
    return counted;
  }

  for (const { name, pieces } of [
    { name: "nothing", pieces: [] },
    { name: "less than one write-back request", pieces: [1_000] },
    { name: "more than may be in progress at once", pieces: Array<number>(24).fill(mebibyte / 4) },
    { name: "one large piece", pieces: [7 * mebibyte + 1] },
  ]) {
    it(`does not change the file, with ${name}, and needs no sync`, async () => {
      const counted = counting(await open(join(folder, "grows"), "w+"));
      const writeBack = new WriteBack(counted.file);
      for (const [at, length] of pieces.entries()) {
        await counted.file.write(Buffer.alloc(length, at + 1));
        await writeBack.grew(length);
      }
      const { size } = await counted.file.stat();
      const want = pieces.reduce((sum, length) => sum + length, 0);
      assert.deepEqual({ size, syncs: counted.syncs }, { size: want, syncs: 0 });
      await counted.file.close();
    });
  }

  it("syncs where the system call does not work", async () => {
    const counted = counting(await open("/dev/null", "w"));
    counted.file.datasync = async () => {
      counted.syncs += 1; // this file cannot be synced either
    };
    await new WriteBack(counted.file).grew(mebibyte);
    assert.equal(counted.syncs, 2);
    await counted.file.close();
  });
});
