import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import {
  makeFolderDurably,
  removeDurably,
  renameDurably,
  replaceWithoutFsync,
  setMarker,
  syncAndRename,
  writeFileAtomic,
} from "../../../src/base/atomic-file.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, writeFiles } from "../../support/folders.ts";

const onFile = { given: (folder: string) => writeFiles(folder, { a: "old" }), read: readFiles };

durableChanges("the atomic file operations", {
  "replace a file": {
    ...onFile,
    change: (folder) => writeFileAtomic(join(folder, "a"), "new"),
    states: [{ a: "old" }, { a: "new" }],
  },
  "remove a file": {
    ...onFile,
    change: (folder) => removeDurably(join(folder, "a")),
    states: [{ a: "old" }, {}],
  },
  "move a file to another folder": {
    given: (folder) => writeFiles(folder, { "from/a": "old", "to/b": "" }),
    change: (folder) => renameDurably(join(folder, "from/a"), join(folder, "to/b")),
    read: readFiles,
    states: [{ "from/a": "old", "to/b": "" }, { "to/b": "old" }],
  },
  "set and clear a marker in new folders": {
    async change(folder, acknowledge) {
      await makeFolderDurably(join(folder, "a/b"));
      await setMarker(join(folder, "a/b/marker"), true);
      acknowledge();
      await setMarker(join(folder, "a/b/marker"), false);
    },
    read: readFiles,
    states: [{}, { "a/b/marker": "" }, {}],
  },
  "create folders, with a retry after a failure": {
    async change(folder) {
      const create = () => makeFolderDurably(join(folder, "a/b"));
      await create().catch(create);
    },
    read: (folder) => existsSync(join(folder, "a/b")),
    states: [false, true],
  },
  "create folders that a killed process has left unsynced": {
    async change(folder) {
      mkdirSync(join(folder, "a"));
      await makeFolderDurably(join(folder, "a/b"));
    },
    read: (folder) => existsSync(join(folder, "a/b")),
    states: [false, true],
  },
  "put a tree in place": {
    async change(folder) {
      writeFiles(join(folder, "draft"), { a: "1", "deep/b": "2" });
      await replaceWithoutFsync(join(folder, "draft/a"), "3");
      await syncAndRename(join(folder, "draft"), join(folder, "tree"));
    },
    read: (folder) => readFiles(join(folder, "tree")),
    states: [{}, { a: "3", "deep/b": "2" }],
  },
});
