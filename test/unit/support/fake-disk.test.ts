import assert from "node:assert/strict";
import { constants, createWriteStream, readdirSync, readFileSync } from "node:fs";
import * as fs from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { Level } from "level";
import { syncFolder, writeFileAtomic } from "../../../src/base/atomic-file.ts";
import { syncFileSystemOf } from "../../../src/base/kernel/sync-file-system.ts";
import { assertDurable } from "../../support/disks/durable-changes.ts";
import { FakeDisk } from "../../support/disks/fake-disk.ts";
import { writeFiles } from "../../support/folders.ts";
import { asyncTable } from "../../support/tables.ts";

type Work = (at: (path: string) => string) => Promise<unknown>;

const flush = { flush: true };

asyncTable("the files that the fake disk may leave of a=old", outcomes, {
  "a new file without a sync": [
    (at) => fs.writeFile(at("b"), "new"),
    ["a=old", "a=old b=", "a=old b=new"],
  ],
  "a synced file whose name is not synced": [
    (at) => fs.writeFile(at("b"), "new", flush),
    ["a=old", "a=old b=new"],
  ],
  "a synced name whose data is not synced": [
    (at) => fs.writeFile(at("b"), "new").then(() => syncFolder(at("."))),
    ["a=old b=", "a=old b=new"],
  ],
  "a file that is overwritten": [(at) => fs.writeFile(at("a"), "new"), ["a=", "a=new", "a=old"]],
  "an append": [(at) => fs.appendFile(at("a"), "er"), ["a=old", "a=older"]],
  "a stream with flush": [(at) => pipeline(["new"], createWriteStream(at("a"), flush)), ["a=new"]],
  "a rename, which is atomic": [(at) => fs.rename(at("a"), at("b")), ["a=old", "b=old"]],
  "two changes of names, in any order": [
    (at) => fs.writeFile(at("b"), "new", flush).then(() => fs.rm(at("a"))),
    ["", "a=old", "a=old b=new", "b=new"],
  ],
  "a write with O_DSYNC, which saves no other write": [
    async (at) => {
      await fs.appendFile(at("a"), "er");
      const file = await fs.open(at("a"), constants.O_RDWR | constants.O_DSYNC);
      await file.write(Buffer.from("O"), 0, 1, 0);
      await file.close();
    },
    ["a=Old", "a=Older"],
  ],
  "a sync of the file system": [
    (at) => fs.writeFile(at("b"), "new").then(() => syncFileSystemOf(at("."))),
    ["a=old b=new"],
  ],
});

describe("the fake disk", () => {
  let disk: FakeDisk;
  beforeEach(() => {
    disk = new FakeDisk();
  });
  afterEach(() => disk.close());

  it("fails the chosen step, which changes nothing", async () => {
    disk.failsAt = (step) => step === "mkdir b";
    await fs.mkdir(join(disk.root, "a"));
    await assert.rejects(fs.mkdir(join(disk.root, "b")), { code: "EIO" });
    assert.deepEqual(readdirSync(disk.root), ["a"]);
  });

  it("lets later steps overtake one that is not awaited", async () => {
    void fs.mkdir(join(disk.root, "a"));
    await fs.mkdir(join(disk.root, "b"));
    await fs.mkdir(join(disk.root, "c"));
    await disk.idle();
    assert.deepEqual(disk.steps, ["mkdir b", "mkdir c", "mkdir a"]);
  });

  it("forgets the batches of LevelDB after the last synced one", async () => {
    const db = new Level(disk.root);
    await db.put("a", "");
    await db.batch([{ type: "put", key: "b", value: "" }], { sync: true });
    await db.batch([{ type: "put", key: "c", value: "" }]);
    await db.close();
    disk.cutPower();
    await db.open();
    assert.deepEqual(await db.keys().all(), ["a", "b"]);
    await db.close();
  });
});

describe("the test of a durable change", () => {
  const replace = (change: (path: string, folder: string) => Promise<unknown>) =>
    assertDurable({
      given: (folder) => writeFiles(folder, { a: "old" }),
      change: (folder) => change(join(folder, "a"), folder),
      read: (folder) => readFileSync(join(folder, "a"), "utf8"),
      states: ["old", "new"],
    });
  const viaRename = async (path: string, options: object): Promise<void> => {
    await fs.writeFile(`${path}.tmp`, "new", options);
    await fs.rename(`${path}.tmp`, path);
  };
  const faults: Record<string, [Parameters<typeof replace>[0], RegExp]> = {
    "a write in place": [(path) => fs.writeFile(path, "new"), /leaves '', /],
    "a missing sync of the file": [
      (path, folder) => viaRename(path, {}).then(() => syncFolder(folder)),
      /leaves '', /,
    ],
    "a missing sync of the folder": [(path) => viaRename(path, flush), /leaves 'old', /],
    "a missing await": [
      async (path) => void writeFileAtomic(path, "new").catch(() => {}),
      /leaves 'old', /,
    ],
    "a swallowed error": [(path) => writeFileAtomic(path, "new").catch(() => {}), /\(fails\)/],
  };

  it("accepts an atomic write", () =>
    assert.doesNotReject(replace((path) => writeFileAtomic(path, "new"))));
  for (const [name, [change, message]] of Object.entries(faults))
    it(`finds ${name}`, () => assert.rejects(replace(change), message));
});

async function outcomes(work: Work): Promise<string[]> {
  const disk = new FakeDisk();
  try {
    writeFiles(disk.root, { a: "old" });
    disk.syncAll();
    await work((path) => join(disk.root, path));
    const texts = [...disk.images().values()].map((image) => {
      const files = [...image].map(([path, { data }]) => `${path}=${data}`);
      return files.sort((a, b) => a.localeCompare(b)).join(" ");
    });
    return [...new Set(texts)].sort((a, b) => a.localeCompare(b));
  } finally {
    disk.close();
  }
}
