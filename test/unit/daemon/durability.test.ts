import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { silentLogger as log } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { KeyFile } from "../../../src/ca/node/key-file.ts";
import { newUnlockKey } from "../../../src/ca/unlock-key.ts";
import { openRaftDisk } from "../../../src/daemon/cluster/raft-disk.ts";
import { seedRaft } from "../../../src/daemon/cluster/restore.ts";
import { loadInstanceName } from "../../../src/daemon/config/instance.ts";
import { KeyVault } from "../../../src/daemon/keys/key-vault.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import { StateDir } from "../../../src/daemon/state/state-dir.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { FakeDisk } from "../../support/disks/fake-disk.ts";
import { readFiles, writeFiles } from "../../support/folders.ts";

const ca = new CaFixture(Date.now());
const [first, renewed] = [ca.identity("node1", "manager"), ca.identity("node1", "manager")];
const unlockKey = newUnlockKey(systemRandom);
const address = "127.0.0.1:2377";
const member: MemberState = {
  formatVersion: 1,
  nodeId: "node1",
  clusterId: "cluster1",
  listenAddress: address,
  advertiseAddress: address,
  dataPathAddress: "127.0.0.1",
  raftId: 1,
  managers: [address],
};

durableChanges("a node's certificate and key", {
  "are stored together": {
    change: (folder) => keyFile(folder).save(first),
    read: async (folder) => (await keyFile(folder).load())?.privateKeyPem,
    states: [undefined, first.privateKeyPem],
  },
  "are renewed without losing the key of the request": {
    given: (folder) => keyFile(folder).save(first),
    async change(folder, acknowledge) {
      await keyFile(folder).saveNextKey(renewed.privateKeyPem);
      acknowledge();
      await keyFile(folder).save(renewed);
    },
    read: async (folder) => [
      (await keyFile(folder).load())?.privateKeyPem,
      await keyFile(folder).loadNextKey(),
    ],
    states: [
      [first.privateKeyPem, undefined],
      [first.privateKeyPem, renewed.privateKeyPem],
      [renewed.privateKeyPem, undefined],
    ],
  },
});

durableChanges("a manager's keys", {
  "are locked, and lose the old data key on request": {
    given: becomeManager,
    async change(folder, acknowledge) {
      const vault = await openVault(folder);
      await vault.setUnlockKey(unlockKey, 2);
      acknowledge();
      await vault.removeDataKeysBefore(vault.newestOfSeveralDataKeys() ?? 0);
    },
    read: readKeys,
    states: ["1 data keys", "locked, 2 data keys", "locked, 1 data keys"],
  },
  "are deleted when it becomes a worker": {
    given: becomeManager,
    change: async (folder) => (await openVault(folder)).becomeWorker(),
    read: readKeys,
    states: ["1 data keys", "0 data keys"],
  },
  "never exist without a log or the marker of its creation": {
    given: (folder) => keyFile(folder).save(first),
    async change(folder) {
      const vault = await openVault(folder);
      // The log's own steps are tested in test/unit/raft/storage, with smaller files.
      const stop = new Error("the keys are written");
      const dataKeys = vault.dataKeys.bind(vault);
      vault.dataKeys = () => dataKeys().then(() => Promise.reject(stop));
      await openRaftDisk(new StateDir(folder).raft, { vault, log }).catch((error: unknown) => {
        if (error !== stop) throw error;
      });
    },
    read: async (folder) =>
      (await openVault(folder)).hasDataKeys ? readFiles(new StateDir(folder).raftLog) : "no keys",
    states: ["no keys", { beginning: "" }],
  },
});

// The log's files are too large to cut the power after every step, and a node discards an unfinished restore anyway.
describe("the log of a restored swarm", () => {
  let disk: FakeDisk;
  beforeEach(async () => {
    disk = new FakeDisk();
    await disk.unobserved(() => keyFile(disk.root).save(first));
  });
  afterEach(() => disk.close());

  async function seed(): Promise<void> {
    const backup = { index: 5, snapshot: Readable.from([Buffer.from("state")]) };
    const deps = { vault: await openVault(disk.root), log };
    await seedRaft(new StateDir(disk.root).raft, { state: member, identity: first }, backup, deps);
  }

  it("survives a power cut once it is written", async () => {
    await seed();
    disk.cutPower();
    const deps = { vault: await openVault(disk.root), log };
    const { storage, snapshots } = await disk.unobserved(() =>
      openRaftDisk(new StateDir(disk.root).raft, deps),
    );
    const { hardState, truncated } = storage.load();
    await storage.close();
    const stored = (await snapshots.list()).map((one) => text(snapshots.read(one)));
    assert.deepEqual(await Promise.all(stored), ["state"]);
    assert.deepEqual([hardState.commit, truncated.index], [1_000_005, 1_000_005]);
  });

  for (const [name, failing] of [
    ["its snapshot", /^fsync .*snapshots$/],
    ["its first record", /^write O_DSYNC/],
  ] as const)
    it(`fails if ${name} cannot be synced`, async () => {
      const hasSnapshot = () => disk.steps.some((step) => step.endsWith(".snapshot"));
      disk.failsAt = (step) => hasSnapshot() && failing.test(step);
      await assert.rejects(seed(), /EIO/);
    });
});

durableChanges("the data root", {
  "keeps the engine id and the membership of a new node": {
    async change(folder, acknowledge) {
      const dir = new StateDir(join(folder, "data"));
      await dir.prepare();
      await dir.engineId(() => "first");
      acknowledge();
      await dir.writeMember(member);
    },
    async read(folder) {
      const dir = new StateDir(join(folder, "data"));
      await dir.prepare();
      return [await dir.engineId(() => "another"), (await dir.readMember())?.nodeId];
    },
    states: [
      ["another", undefined],
      ["first", undefined],
      ["first", "node1"],
    ],
  },
  "keeps the instance name": {
    change: (folder) => loadInstanceName(folder, "first"),
    read: (folder) => loadInstanceName(folder, "other"),
    states: ["other", "first"],
  },
  "has all or nothing of a swarm that the node leaves": {
    given: (folder) =>
      writeFiles(new StateDir(folder).swarm, { "member.json": "", "certificates/key": "" }),
    change: (folder) => new StateDir(folder).clearMember(),
    async read(folder) {
      const dir = new StateDir(folder);
      await dir.prepare();
      return readFiles(dir.swarm);
    },
    // Leaving must work on a full disk, so it goes on without the marker that completes it after a crash.
    spares: /leaving|^fsync swarm$/,
    states: [{ "member.json": "", "certificates/key": "" }, {}],
  },
  "loses the log of a former manager for good": {
    given: (folder) => writeFiles(new StateDir(folder).raftLog, { format: "3" }),
    change: (folder) => new StateDir(folder).clearRaft(),
    read: (folder) => existsSync(new StateDir(folder).raft),
    states: [true, false],
  },
});

function keyFile(folder: string): KeyFile {
  return new KeyFile(new StateDir(folder).certificates);
}

async function openVault(folder: string): Promise<KeyVault> {
  const vault = new KeyVault(new StateDir(folder), systemRandom);
  await vault.open(member);
  return vault;
}

async function becomeManager(folder: string): Promise<void> {
  await keyFile(folder).save(first);
  await (await openVault(folder)).dataKeys();
}

async function readKeys(folder: string): Promise<string> {
  const vault = await openVault(folder);
  const { isLocked } = vault;
  if (isLocked) await vault.unlock(unlockKey);
  await vault.loadIdentity();
  const count = vault.hasDataKeys ? (await vault.dataKeys()).keys.length : 0;
  return `${isLocked ? "locked, " : ""}${count} data keys`;
}
