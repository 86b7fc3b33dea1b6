import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import {
  type Entry,
  entryLine,
  readArchive,
} from "../../../src/api/syntax/project-files/archive.ts";
import {
  importFiles,
  type ProjectFiles,
  syncProjectFiles,
} from "../../../src/platform/storage/worker/project-files/sync-files.ts";
import { withRemovedPaths } from "../../../src/project/checkout/removed-paths.ts";
import { localDisk } from "../../../src/project/folders/local-disk.ts";
import { pack } from "../../../src/project/folders/pack.ts";
import { tempFolder } from "../../support/folders.ts";

// Each row begins with a project that has the files a and d/b. Then a task and the developer run their scripts.
const rows = [
  ["changes, adds and removes files", "", "echo 2 >a; echo 2 >c; rm -r d", "a:2 c:2"],
  ["leaves what a task did to unchanged files", "echo t >a; rm d/b", "echo 2 >c", "a:t c:2"],
  [
    "keeps a task's files in a folder that goes",
    "echo t >d/t; echo t >a",
    "rm -r a d",
    "a:t d/t:t",
  ],
  ["never replaces a file that a task has changed", "echo t >a", "echo 2 >a", "a:t d/b:1"],
  ["never replaces a file that a task has made", "echo t >x", "echo 2 >x", "a:1 d/b:1 x:t"],
  ["turns a folder into a file", "", "rm -r d; echo 2 >d", "a:1 d:2"],
  ["keeps a folder with a task's file", "echo t >d/t", "rm -r d; echo 2 >d", "a:1 d/t:t"],
  ["makes a folder again that a task has removed", "rm -r d", "echo 2 >d/b", "a:1 d/b:2"],
  ["turns a file into a folder", "", "rm a; mkdir a; echo 2 >a/x", "a/x:2 d/b:1"],
  [
    "follows no link out of the volume",
    "rm -r a d; ln -s ../outside d; ln -s ../outside/a a",
    "echo 2 >a; echo 2 >d/b",
    "",
  ],
  ["removes nothing without its ledger", "echo '[' >.skep-files", "rm a", "a:1 d/b:1"],
] as const;

describe("a volume with the files of a project", () => {
  let top: string;
  let count = 0;
  const sh = (folder: string, script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: join(top, folder), encoding: "utf8" }).trim();
  const place = () => ({ root: join(top, "volume"), subpath: "", user: userInfo() });
  const content = () =>
    sh("volume", "grep -ra --exclude='.skep-files*' . | tr -d '\\0' | LC_ALL=C sort | xargs");
  const filesOf = (data: Buffer): ProjectFiles => {
    count += 1;
    // Single bytes show that the reader does not depend on how its input is split.
    return {
      version: String(count),
      time: new Date(0),
      read: () => readArchive(Readable.from([...data].map((byte) => Buffer.of(byte)))),
    };
  };
  const archive = (change = (entries: readonly Entry[]) => entries) => {
    const path = join(top, "project");
    const disk = localDisk(path);
    return pack(
      { path, displayPath: "." },
      change(
        disk.scan(path, { excludeLocalData: true, withIgnored: false, nestedVolumes: new Map() })
          .entries,
      ),
      disk,
    ).data;
  };
  const setAside = async (from: string, path: string) =>
    cpSync(from, join(top, "aside", path), { recursive: true });
  const lay = (files: ProjectFiles, ...wanted: string[]) =>
    syncProjectFiles(place(), files, {
      shouldOverwrite: (path) => wanted.includes(path),
      setAside,
    });
  const deploy = () => lay(filesOf(archive()));

  beforeEach(() => {
    top = tempFolder("laid");
    for (const name of ["project", "volume", "outside"]) mkdirSync(join(top, name));
    sh("project", "mkdir d; echo 1 >a; echo 1 >d/b");
  });

  for (const [name, task, developer, want] of rows) {
    it(name, async () => {
      await deploy();
      sh("volume", task);
      sh("project", developer);
      await deploy();
      assert.equal(content(), want);
      assert.deepEqual(readdirSync(join(top, "outside")), []);
    });
  }

  it("names what both have changed, until the user lets the project replace it", async () => {
    await deploy();
    sh(".", "echo t | tee volume/a volume/d/t; rm -r project/d; echo 2 | tee project/a project/d");
    const files = filesOf(archive());
    assert.deepEqual(
      [await lay(files), await lay(files, "a"), await lay(files, "d")],
      [["a", "d"], ["d"], []],
    );
    assert.deepEqual([content(), sh("aside", "cat a d/t")], ["a:2 d:2", "t\nt"]);
  });

  it("keeps a task's file of which the project had a copy for a while", async () => {
    sh(".", "echo t >volume/pic; cp volume/pic project");
    await deploy();
    sh("project", "rm pic; chmod 700 a");
    await deploy();
    assert.deepEqual([content(), sh("volume", "stat -c %a a")], ["a:1 d/b:1 pic:t", "700"]);
  });

  const ignored = (...removed: string[]) =>
    filesOf(
      archive((entries) =>
        withRemovedPaths(
          entries.map((entry) => ({ ...entry, isLocal: true })),
          removed,
          [],
        ),
      ),
    );

  for (const [name, before, after, removed, want] of [
    ["keeps ignored files that an archive merely lacks", "", "", [], "a:1 d/b:1"],
    ["removes the ignored files that an archive lists", "", "", ["d"], "a:1"],
    ["keeps a listed file that a task has changed", "", "echo t >a", ["a", "d"], "a:t"],
    ["keeps a task's file in a listed folder", "", "echo t >d/t", ["a", "d"], "d/t:t"],
    ["keeps a listed file that a task wrote first", "echo 1 >a", "", [""], "a:1"],
  ] as const) {
    it(name, async () => {
      sh("volume", before);
      await lay(ignored());
      sh("volume", after);
      sh("project", "rm -r a d");
      await lay(ignored(...removed));
      assert.equal(content(), want);
    });
  }

  it("sets a listed file aside if the ledger lacks its writer, and restores it in a rollback", async () => {
    const former = ignored();
    await lay(former);
    sh(".", `sed -i 's/,"writer":"deploy"//g' volume/.skep-files; rm project/a`);
    await lay(ignored("a"));
    assert.deepEqual([content(), sh("aside", "cat a")], ["d/b:1", "1"]);
    await lay(former);
    assert.equal(content(), "a:1 d/b:1");
  });

  it("returns to the former files after a change that broke off", async () => {
    const former = filesOf(archive());
    await lay(former);
    sh("project", "echo 2 >a; echo 2 >d/b");
    await assert.rejects(lay(filesOf(archive().subarray(0, -1))), /damaged/);
    await lay(former);
    assert.equal(content(), "a:1 d/b:1");
  });

  it("completes an import that broke off, and never repeats it", async () => {
    await assert.rejects(importFiles(place(), filesOf(archive().subarray(0, -1))), /damaged/);
    await importFiles(place(), filesOf(archive()));
    sh("volume", "echo t >a; rm .skep-files");
    await importFiles(place(), filesOf(archive()));
    assert.equal(content(), "a:t d/b:1");
  });

  it("refuses what is no archive of a folder", async () => {
    const link = { path: "", type: "link", mode: 0, size: 0, content: "../outside" } as const;
    const above = Buffer.concat([archive(), entryLine({ ...link, path: "../outside/x" })]);
    for (const data of [Buffer.of(), Buffer.from("password\n"), entryLine(link), above])
      await assert.rejects(lay(filesOf(data)), /damaged/);
  });
});
