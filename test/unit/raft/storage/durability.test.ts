import { cpSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { systemRandom } from "../../../../src/base/random.ts";
import type { Entry } from "../../../../src/raft/core/types.ts";
import { boot } from "../../../../src/raft/node/boot.ts";
import type { StateMachine } from "../../../../src/raft/node/state-machine.ts";
import { type DataKey, DataKeys, newDataKey } from "../../../../src/raft/storage/data-keys.ts";
import { FileSnapshotStore } from "../../../../src/raft/storage/file-snapshot-store.ts";
import { LevelLog } from "../../../../src/raft/storage/level-log.ts";
import { emptyConfState } from "../../../../src/raft/storage/memory-storage.ts";
import { durableChanges } from "../../../support/disks/durable-changes.ts";
import { tempFolder } from "../../../support/folders.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const [oldKey, newKey] = [newDataKey(systemRandom), newDataKey(systemRandom)];
const bothKeys = [oldKey, newKey];
const self = { raftId: 1, nodeId: "node1", address: "127.0.0.1:2377" };
/** So small that each write fills a segment, which is then copied to the database and reused. */
const segmentBytes = 256;

durableChanges("Raft's snapshots", {
  "keep the first snapshot": {
    change: (folder) => save(folder, 5),
    read: readSnapshots,
    states: [[], ["state 5"]],
  },
  "lose an old snapshot only after a newer one is safe": {
    given: (folder) => save(folder, 5),
    async change(folder, acknowledge) {
      await save(folder, 9);
      acknowledge();
      await (await openSnapshots(folder)).prune(9, 1);
    },
    read: readSnapshots,
    states: [["state 5"], ["state 9", "state 5"], ["state 9"]],
  },
  "need no old key once they are rekeyed": {
    given: (folder) => save(folder, 5),
    change: (folder) => openSnapshots(folder, bothKeys),
    read: (folder) => withNewestKeyOnly((keys) => readSnapshots(folder, keys)),
    states: [{ old: ["state 5"] }, { new: ["state 5"] }],
  },
});

durableChanges("Raft's log", {
  "keeps the first votes, one in each segment": {
    change: (folder, acknowledge) =>
      withLog(openLog(folder), async (storage) => {
        await append(storage, 1, 1);
        acknowledge();
        await append(storage, 2, 2);
        acknowledge();
      }),
    read: readLog,
    states: [
      "term 0, vote 0, after 0:",
      "term 1, vote 1, after 0: 1.1",
      "term 2, vote 1, after 0: 1.1 2.2",
    ],
  },
  "clears the segments of a crashed process only after the database has their writes": {
    async given(folder) {
      const running = tempFolder("log");
      await withLog(openLog(running), async (storage) => {
        await append(storage, 1, 1);
        cpSync(running, folder, { recursive: true });
      });
    },
    change: async (folder) => (await openLog(folder)).close(),
    read: readLog,
    states: ["term 1, vote 1, after 0: 1.1"],
  },
  "keeps appends, replaced entries, a compaction and a restart": {
    given: (folder) => withLog(openLog(folder), (storage) => append(storage, 1, 1, 2)),
    change: (folder, acknowledge, unobserved) =>
      withLog(
        unobserved(() => openLog(folder)),
        async (storage) => {
          await append(storage, 1, 3);
          acknowledge();
          await append(storage, 2, 2);
          acknowledge();
          await storage.compact(1);
          acknowledge();
          const [hardState, restart] = [
            { term: 3, vote: 0, commit: 8 },
            { index: 8, term: 3 },
          ];
          await storage.write({ hardState, entries: [], restart, sync: true });
          acknowledge();
        },
      ),
    read: readLog,
    states: [
      "term 1, vote 1, after 0: 1.1 1.2",
      "term 1, vote 1, after 0: 1.1 1.2 1.3",
      "term 2, vote 1, after 0: 1.1 2.2",
      "term 2, vote 1, after 1: 2.2",
      "term 3, vote 0, after 8:",
    ],
  },
  "needs no old key once it is rekeyed": {
    given: (folder) => withLog(openLog(folder), (storage) => append(storage, 1, 1, 2)),
    change: (folder, acknowledge) => withLog(openLog(folder, bothKeys), async () => acknowledge()),
    read: (folder) => withNewestKeyOnly((keys) => readLog(folder, keys)),
    states: [
      { old: "term 1, vote 1, after 0: 1.1 1.2" },
      { new: "term 1, vote 1, after 0: 1.1 1.2" },
    ],
  },
});

durableChanges("a starting Raft node", {
  "keeps the first entry of a new cluster": {
    given: openSnapshots,
    change: (folder, acknowledge, unobserved) =>
      start(
        folder,
        unobserved(() => openLog(folder)),
        { bootstrap: true, acknowledge },
      ),
    read: async (folder) => (await start(folder, openLog(folder))).commit,
    states: [0, 1],
  },
  "forces a new cluster with all its entries, or not at all": {
    async given(folder) {
      await openSnapshots(folder);
      await withLog(openLog(folder), (storage) => append(storage, 1, 1, 2));
    },
    change: (folder, acknowledge, unobserved) =>
      start(
        folder,
        unobserved(() => openLog(folder)),
        { forceNewCluster: true, acknowledge },
      ),
    read: (folder) => start(folder, openLog(folder)),
    states: [
      { commit: 1, restored: "" },
      { commit: 2, restored: "1.1;1.2;" },
    ],
  },
});

function openSnapshots(folder: string, keys = [oldKey]): Promise<FileSnapshotStore> {
  return FileSnapshotStore.open(join(folder, "snapshots"), { cipher: cipherOf(keys), log });
}

async function save(folder: string, index: number): Promise<void> {
  const info = { index, term: 1, confState: emptyConfState, members: [] };
  await (await openSnapshots(folder)).save(info, Readable.from(Buffer.from(`state ${index}`)));
}

async function readSnapshots(folder: string, keys = [oldKey]): Promise<string[]> {
  const store = await openSnapshots(folder, keys);
  return await Promise.all((await store.list()).map((snapshot) => text(store.read(snapshot))));
}

/** With fixed nonces, each run writes the same files, so that they are read only once. */
function cipherOf(keys: readonly DataKey[]): DataKeys {
  return new DataKeys(keys, seededRandom(1));
}

function openLog(folder: string, keys = [oldKey]): Promise<LevelLog> {
  return LevelLog.open(join(folder, "log"), { cipher: cipherOf(keys), segmentBytes });
}

async function withLog<T>(
  opening: Promise<LevelLog>,
  use: (storage: LevelLog) => Promise<T>,
): Promise<T> {
  const storage = await opening;
  try {
    return await use(storage);
  } finally {
    await storage.close();
  }
}

function append(storage: LevelLog, term: number, ...indexes: number[]): Promise<void> {
  const entries = indexes.map(
    (index): Entry => ({ index, term, type: "normal", data: Buffer.from(`${term}.${index}`) }),
  );
  return storage.write({ hardState: { term, vote: 1, commit: 1 }, entries, sync: true });
}

async function readLog(folder: string, keys = [oldKey]): Promise<string> {
  const { hardState, truncated, entries } = await withLog(openLog(folder, keys), async (s) =>
    s.load(),
  );
  const head = `term ${hardState.term}, vote ${hardState.vote}, after ${truncated.index}:`;
  return [head, ...entries.map(({ data }) => Buffer.from(data))].join(" ");
}

/** Falls back to both keys if the new one alone reads nothing. */
async function withNewestKeyOnly(read: (keys: DataKey[]) => Promise<string | string[]>) {
  const found = await read([newKey]).catch(() => "");
  return found.length > 0 ? { new: found } : { old: await read(bothKeys) };
}

function start(
  folder: string,
  opening: Promise<LevelLog>,
  { bootstrap = false, forceNewCluster = false, acknowledge = () => {} } = {},
) {
  let state = "";
  const stateMachine: StateMachine = {
    apply: ({ data }) => {
      state += `${Buffer.from(data)};`;
    },
    snapshot: () => Readable.from(Buffer.from(state)),
    restore: async (chunks) => {
      state = await text(chunks);
    },
  };
  return withLog(opening, async (storage) => {
    const deps = { storage, snapshots: await openSnapshots(folder), stateMachine, log };
    const { commit } = await boot({ self, bootstrap, forceNewCluster }, deps);
    acknowledge();
    return { commit, restored: state };
  });
}
