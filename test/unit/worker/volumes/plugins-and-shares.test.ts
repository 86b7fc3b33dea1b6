import { join, relative } from "node:path";
import { isShare } from "../../../../src/worker/volumes/path-disks.ts";
import { field } from "../../../../src/worker/volumes/plugins/plugin-call.ts";
import { findPluginFiles } from "../../../../src/worker/volumes/plugins/plugin-files.ts";
import { tempFolder, writeFiles } from "../../../support/folders.ts";
import { partOf, table } from "../../../support/tables.ts";

table(
  "the file of a plugin",
  (paths: string[]) => {
    const root = writeFiles(
      tempFolder("plugins"),
      Object.fromEntries(paths.map((path) => [path, ""])),
    );
    return [...findPluginFiles([join(root, "a"), join(root, "b")])].map(
      ([name, file]) => `${name} ${relative(root, file)}`,
    );
  },
  {
    "has its name": [["b/nfs.sock"], ["nfs b/nfs.sock"]],
    "may lie in a folder of that name": [["a/nfs/nfs.json"], ["nfs a/nfs/nfs.json"]],
    "comes from the first folder": [["a/nfs.spec", "b/nfs.sock"], ["nfs a/nfs.spec"]],
    "needs a known extension": [["a/nfs.txt"], []],
    "cannot replace the local driver": [["a/local.sock"], []],
  },
);

table("a field of a plugin's answer", (answer: unknown) => field(answer, "Err"), {
  "is found in any case": [{ name: "a", err: "b" }, "b"],
  "may be absent": [{ name: "a" }, undefined],
  "is absent from null": [null, undefined],
  "is absent from a missing part": [undefined, undefined],
});

table("other nodes may have the files", (fileSystem: string) => isShare(partOf({ fileSystem })), {
  "of NFS": ["nfs4", true],
  "of SSHFS": ["fuse.sshfs", true],
  "not of a disk": ["ext4", false],
  "not of merged disks": ["fuse.mergerfs", false],
});
