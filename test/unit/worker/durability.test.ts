import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { LocalStore } from "../../../src/local-networks/local-store.ts";
import { writeSpec } from "../../../src/runtime/container/container-record.ts";
import { AssignmentStore } from "../../../src/worker/agent/assignment-store.ts";
import { RecordStore } from "../../../src/worker/containers/record-store.ts";
import {
  claimAdopted,
  readAdoptionMark,
  writeAdoptionMark,
} from "../../../src/worker/volumes/copies/adoption-mark.ts";
import { CopyFolders } from "../../../src/worker/volumes/copies/copy-folders.ts";
import {
  readGeneration,
  writeGeneration,
} from "../../../src/worker/volumes/copies/generation-file.ts";
import { recordMountPoints, seedFiles } from "../../../src/worker/volumes/copies/untouched.ts";
import { KnownHomes } from "../../../src/worker/volumes/known-homes.ts";
import { Trash } from "../../../src/worker/volumes/trash.ts";
import { VolumeRecords } from "../../../src/worker/volumes/volume-records.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, writeFiles } from "../../support/folders.ts";
import { partOf } from "../../support/tables.ts";

const copyId = "c".repeat(25);
const adoption = { project: "shop", source: "/docker", isFinished: true };

durableChanges("the records of containers", {
  "keep a saved record": {
    async change(folder) {
      const store = new RecordStore(join(folder, "records"), log);
      await store.load();
      await store.save(partOf({ formatVersion: 1, id: "c1", config: {}, run: {} }));
    },
    read: readContainers,
    states: [[], ["c1"]],
  },
  "keep the spec of a container": {
    change(folder) {
      const data = join(folder, "c1");
      mkdirSync(data);
      return writeSpec(partOf({ data, spec: join(data, "spec.json") }), partOf({ id: "c1" }));
    },
    read: readFiles,
    states: [{}, { "c1/spec.json": '{"id":"c1"}' }],
  },
});

durableChanges("the records of local networks", {
  "keep a network and a sandbox, and lose a removed network": {
    async change(folder, acknowledge) {
      const store = new LocalStore(folder, log);
      await store.load();
      await store.saveNetwork(partOf({ id: "n1" }));
      acknowledge();
      await store.saveSandbox(partOf({ containerId: "c1" }));
      acknowledge();
      await store.removeNetwork("n1");
    },
    read: (folder) => Object.keys(readFiles(folder)).length,
    states: [0, 1, 2, 1],
  },
});

durableChanges("the task store", {
  "stays readable, although it may lose its last writes": {
    async change(folder) {
      const store = await AssignmentStore.open(folder);
      await store.saveStatus("t1", partOf({ message: "started" })).finally(() => store.close());
    },
    async read(folder) {
      const store = await AssignmentStore.open(folder);
      const { statuses } = await store.load();
      await store.close();
      return [...statuses.keys()].filter((id) => id !== "t1");
    },
    states: [[]],
  },
});

durableChanges("the records of volumes", {
  "keep a new volume and a change of it": {
    async change(root, acknowledge) {
      await records(root).create(volumeIn(root, "1"));
      acknowledge();
      await records(root).write(volumeIn(root, "2"));
    },
    read: readLabel,
    states: [undefined, "1", "2"],
  },
  "keep a volume on a device": {
    change: (root) =>
      records(root).write({ ...volumeIn(root, "1"), options: { type: "nfs", device: ":/a" } }),
    read: readLabel,
    states: [undefined, "1"],
  },
  "never pass off an empty folder as a volume whose data was deleted": {
    given: (root) => writeFiles(root, { "data/volume.json": JSON.stringify(volumeIn(root, "1")) }),
    change: (root) => records(root).create(volumeIn(root, "2")),
    read: readLabel,
    states: [undefined, "2"],
  },
  "keep the homes": {
    async change(root) {
      const homes = new KnownHomes(root, log);
      await homes.update([partOf({ name: "data", home: { copyId, neededBy: [] } })]);
      // A failed write is repeated at the next flush.
      await homes.flush();
    },
    async read(root) {
      const homes = new KnownHomes(root, log);
      await homes.open();
      return [homes.isComplete, ...homes.names()];
    },
    states: [[true], [true, "data"]],
  },
  "keep a generation": {
    change: (folder) => writeGeneration(folder, { generation: 4, fingerprint: "f" }),
    read: async (folder) => (await readGeneration(folder)).generation,
    states: [0, 4],
  },
  "keep the mark of an adoption": {
    change: (folder) => writeAdoptionMark(join(folder, "_data"), adoption),
    read: (folder) => readAdoptionMark(join(folder, "_data")),
    states: [undefined, adoption],
  },
  "lose the mark of an adoption before the first use": {
    async given(folder) {
      await writeAdoptionMark(join(folder, "_data"), adoption);
      writeFiles(folder, { "adoption/begun": "" });
    },
    change: (folder) =>
      claimAdopted({
        name: "data",
        dataPath: join(folder, "_data"),
        adoption: { ...adoption, source: join(folder, "removed") },
      }),
    read: (folder) => readAdoptionMark(join(folder, "_data")),
    states: [adoption, undefined],
  },
  "keep the lists of files that are not data": {
    given: (folder) => mkdirSync(join(folder, "_data")),
    async change(folder, acknowledge) {
      const data = join(folder, "_data");
      await recordMountPoints(data, ["mounted"]);
      acknowledge();
      await seedFiles(data, async () => void writeFiles(data, { seed: "" }));
    },
    read: (folder) => ["covered", "given"].filter((name) => readFiles(folder)[name]),
    states: [[], ["covered"], ["covered", "given"]],
  },
});

durableChanges("a copy of a volume", {
  "counts as complete only with all its data": {
    async change(root, acknowledge) {
      await folders(root).createIncoming({ id: copyId, name: "data", labels: {} }, 1);
      acknowledge();
      const copy = await findCopy(root);
      writeFiles(copy.dataPath, { row: "1" });
      await folders(root).complete(copy);
    },
    read: readCopy,
    states: ["none", "COPY_INCOMING", "COPY_ASIDE 1"],
  },
  "is sealed, set aside and activated in whole steps": {
    async given(root) {
      await records(root).create(volumeIn(root, "1"));
      writeFiles(root, { "data/_data/row": "1" });
    },
    async change(root, acknowledge) {
      await folders(root).setSealed(await findCopy(root), true);
      acknowledge();
      await folders(root).setAside(await findCopy(root), 1);
      acknowledge();
      await folders(root).activate(await findCopy(root));
    },
    read: readCopy,
    // On a failed disk, a copy is sealed in memory only.
    spares: /^writeFile data\/sealed|^fsync data$/,
    states: ["COPY_ACTIVE 1", "COPY_ACTIVE sealed 1", "COPY_ASIDE 1", "COPY_ACTIVE 1"],
  },
  "takes the place of data without a record, which is kept": {
    given(root) {
      const record = JSON.stringify(volumeIn(root, "1"));
      writeFiles(join(root, ".copies", copyId), { "volume.json": record, "_data/row": "1" });
      writeFiles(root, { "data/_data/row": "stray" });
    },
    change: async (root) => folders(root).activate(await findCopy(root)),
    read: async (root) => [await readCopy(root), Object.values(readFiles(root)).includes("stray")],
    states: [
      ["COPY_ASIDE 1", true],
      ["COPY_ACTIVE 1", true],
    ],
  },
  "has durable folders for its later moves": {
    async change(root, acknowledge) {
      await new Trash(root, log).open();
      acknowledge();
      await folders(root).openInactive();
    },
    read: (root) => readdirSync(root).length,
    spares: /./, // A node must start on a failed disk.
    states: [0, 1, 2],
  },
  "is deleted only after its id is recorded": {
    async given(root) {
      await records(root).create(volumeIn(root, "1"));
      writeFiles(root, { "data/_data/row": "1" });
    },
    async change(root, acknowledge) {
      const trash = new Trash(root, log);
      await new VolumeRecords(root, trash).remove(volumeIn(root, "1"));
      acknowledge();
      await trash.waitUntilEmpty();
    },
    async read(root) {
      const trash = new Trash(root, log);
      await trash.open();
      await trash.waitUntilEmpty();
      return [await readCopy(root), ...trash.removedIds];
    },
    states: [["COPY_ACTIVE 1"], ["none", copyId]],
  },
});

async function readContainers(folder: string): Promise<string[]> {
  return (await new RecordStore(join(folder, "records"), log).load()).map(({ id }) => id);
}

function records(root: string): VolumeRecords {
  return new VolumeRecords(root, new Trash(root, log));
}

function volumeIn(root: string, label: string) {
  const mountpoint = join(root, "data/_data");
  return { name: "data", mountpoint, labels: { label }, options: {}, createdAtMs: 1, copyId };
}

async function readLabel(root: string): Promise<string | undefined> {
  return (await records(root).find("data"))?.labels["label"];
}

function folders(root: string): CopyFolders {
  const runIfHealthy = <T>(work: () => Promise<T>) => work();
  return new CopyFolders(root, new Trash(root, log), partOf({ runIfHealthy }));
}

async function lookUpCopy(root: string) {
  return (await folders(root).readActive("data")) ?? (await folders(root).readInactive(copyId));
}

async function findCopy(root: string) {
  return must(await lookUpCopy(root), "the copy");
}

async function readCopy(root: string): Promise<string> {
  const copy = await lookUpCopy(root);
  if (copy === undefined || copy.state === "COPY_INCOMING") return copy?.state ?? "none";
  return `${copy.state}${copy.isSealed ? " sealed" : ""} ${readFiles(copy.dataPath)["row"]}`;
}
