import { createHash } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import tar from "tar-stream";
import { systemClock } from "../../../../../src/base/clock.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import { markUnsynced } from "../../../../../src/builder/cache/unsynced-marks.ts";
import {
  copyIntoMount,
  isCopied,
  markCopied,
  markCopyOutdated,
} from "../../../../../src/platform/storage/worker/managed/copy-into-mount.ts";
import {
  dropOtherVersions,
  readVersions,
} from "../../../../../src/platform/storage/worker/managed/file-versions.ts";
import {
  readLedger,
  writeLedger,
} from "../../../../../src/platform/storage/worker/project-files/ledger.ts";
import { createSetAside } from "../../../../../src/platform/storage/worker/project-files/set-aside.ts";
import { withStagedEntries } from "../../../../../src/platform/storage/worker/project-files/staged-entries.ts";
import { writeArchive } from "../../../../../src/worker/containers/archive-write.ts";
import { fillVolume } from "../../../../../src/worker/volumes/fill-volume.ts";
import { Trash } from "../../../../../src/worker/volumes/trash.ts";
import { VolumeRecords } from "../../../../../src/worker/volumes/volume-records.ts";
import type { Volumes } from "../../../../../src/worker/volumes/volumes.ts";
import { durableChanges } from "../../../../support/disks/durable-changes.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import { readFiles, writeFiles } from "../../../../support/folders.ts";
import { partOf } from "../../../../support/tables.ts";

const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
const [oldVersion, newVersion] = [hashOf("old"), hashOf("new")];

durableChanges("files that are put into a volume or container", {
  "are whole, and the ledger lists a project's file only once it is there": {
    given: (root) => writeFiles(root, { "conf/a": "old" }),
    async change(root) {
      const entry = { type: "file", mode: 0o644, content: newVersion };
      const entries = Readable.from([{ entry, chunks: [Buffer.from("new")] }]);
      const request = { root, entries, time: new Date(0), isNeeded: () => true };
      await withStagedEntries(request, async ([file]) => file?.moveTo(join(root, "conf/a"), owner));
      await writeLedger(
        root,
        { versions: new Map([["", "v2"]]), laid: new Map(), origins: new Map() },
        owner,
      );
    },
    read: async (root) => [readFiles(root)["conf/a"], (await readLedger(root)).versions.get("")],
    states: [
      ["old", undefined],
      ["new", "v2"],
    ],
    between: [["new", undefined]],
  },
  "replace a modified version only after it is set aside": {
    given: (root) => writeFiles(root, { [`data/${oldVersion}`]: "modified", "aside/.keep": "" }),
    async change(root) {
      const ensure = async () => ({ ...volumeIn(root), mountpoint: join(root, "aside") });
      const deps = { volumes: partOf<Volumes>({ ensure }), clock: systemClock };
      const [data, setAside] = [join(root, "data"), createSetAside(deps, aTask(), "data")];
      await dropOtherVersions(data, await readVersions(data, []), newVersion, setAside);
    },
    read: (root) =>
      [`data/${oldVersion}`, `aside/${newVersion}`].findIndex(
        (path) => readFiles(root)[path] === "modified",
      ),
    states: [0, 1],
  },
  "count as copied into a new mount only when they are there": {
    given: (root) => writeFiles(root, { "volume/_data/row": "1", "mount/.env": "" }),
    async change(root) {
      const [data, folder, staging] = [
        join(root, "volume/_data"),
        join(root, "mount"),
        join(root, "staging"),
      ];
      const setAside = async () => {};
      const to = { id: "m", folder, staging, mountPoints: [], isRetry: false, setAside };
      await copyIntoMount(data, to, () => {}, new AbortController().signal);
      await markCopied(data, to);
    },
    read(root) {
      const { "volume/handed": mark, "mount/row": row } = readFiles(root);
      return mark === "begun m" ? "to be repeated" : [mark, row];
    },
    states: [
      [undefined, undefined],
      ["done m", "1"],
    ],
    between: ["to be repeated"],
  },
  "are copied again once a task has used their source": {
    given: (root) => writeFiles(root, { handed: "done m" }),
    change: (root) => markCopyOutdated(join(root, "_data")),
    read: (root) => isCopied(join(root, "_data")),
    states: [true, false],
  },
  "count as cleaned up only when the old version is gone": {
    given: (root) => writeFiles(root, { [oldVersion]: "old" }),
    change: async (root) =>
      dropOtherVersions(root, await readVersions(root, []), newVersion, async () => {}),
    read: (root) => readdirSync(root),
    states: [[oldVersion], [".settled"]],
    between: [[]],
  },
  "fill a new volume from its image, or are noted as unfinished": {
    async given(root) {
      writeFiles(root, { "layer/app/row": "1" });
      await records(root).create(volumeIn(root));
    },
    change(root) {
      const volume = volumeIn(root);
      const image = { layerPaths: [join(root, "layer")], target: "/app", viewFolder: "" };
      const request = { folder: volume.mountpoint, containerId: "c1", subpath: "" };
      return fillVolume(records(root), volume, request, image);
    },
    async read(root) {
      const volume = await records(root).find("data");
      return [volume?.fillings?.length ?? 0, readFiles(root)["data/_data/row"]];
    },
    states: [
      [0, undefined],
      [0, "1"],
    ],
    between: [
      [1, undefined],
      [1, "1"],
    ],
  },
  "replace a container's file whole": {
    given: (root) => writeFiles(root, { a: "old" }),
    change(root) {
      const archive = tar.pack();
      archive.entry({ name: "a", ...owner }, "new");
      archive.finalize();
      const to = { root, path: "/", isReadOnly: false };
      return writeArchive(to, Readable.from(archive), { noOverwriteDirNonDir: false });
    },
    read: (root) => readFiles(root)["a"],
    states: ["old", "new"],
  },
  "get their names in a volume only when they are whole": {
    change(root) {
      const archive = tar.pack();
      archive.entry({ name: "folder/a", ...owner }, "new");
      archive.entry({ name: "b", type: "link", linkname: "folder/a" });
      archive.finalize();
      const options = { noOverwriteDirNonDir: true, isAtomic: true };
      return writeArchive({ root, path: "/", isReadOnly: false }, Readable.from(archive), options);
    },
    read: (root) => [readFiles(root)["folder/a"], readFiles(root)["b"]],
    states: [
      [undefined, undefined],
      ["new", "new"],
    ],
    between: [
      ["new", undefined],
      [undefined, "new"],
    ],
  },
  "leave a build's cache mount marked until they are synced": {
    async change(folder) {
      const finish = await markUnsynced(folder);
      writeFiles(folder, { "cache/package": "whole" });
      await finish();
    },
    read: (folder) =>
      readdirSync(folder).some((name) => name.startsWith("unsynced-")) ||
      !existsSync(join(folder, "cache")) ||
      readFiles(folder)["cache/package"] === "whole",
    states: [true],
  },
});

function hashOf(content: string): string {
  return createHash("sha256").update(content).digest("hex");
}

function records(root: string): VolumeRecords {
  return new VolumeRecords(root, new Trash(root, silentLogger));
}

function volumeIn(root: string) {
  const mountpoint = join(root, "data/_data");
  return { name: "data", mountpoint, labels: {}, options: {}, createdAtMs: 1 };
}
