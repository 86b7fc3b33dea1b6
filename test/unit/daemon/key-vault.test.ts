import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { isClusterError } from "../../../src/base/errors.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { KeyFile } from "../../../src/ca/node/key-file.ts";
import { newUnlockKey } from "../../../src/ca/unlock-key.ts";
import { KeyVault } from "../../../src/daemon/keys/key-vault.ts";
import { writeLogFormat } from "../../../src/raft/storage/log-format.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { tempFolder } from "../../support/folders.ts";

const owner = { nodeId: "node1", clusterId: "cluster1" };
const ca = new CaFixture(Date.now());
const [firstKey, secondKey] = [newUnlockKey(systemRandom), newUnlockKey(systemRandom)];

describe("the key vault", () => {
  let folder: string;
  let vault: KeyVault;
  const files = ["swarm-node.key", "swarm-data-keys.json"];

  beforeEach(async () => {
    folder = tempFolder("vault");
    await mkdir(join(folder, "log"));
    await new KeyFile(folder).save(ca.identity("node1", "manager"));
    vault = await opened();
    await vault.dataKeys();
  });

  async function opened(at = folder): Promise<KeyVault> {
    const made = new KeyVault({ certificates: at, raftLog: join(at, "log") }, systemRandom);
    await made.open(owner);
    return made;
  }

  const text = (name: string, at = folder): string => readFileSync(join(at, name), "utf8");
  const keyIds = async (of: KeyVault): Promise<number[]> =>
    (await of.dataKeys()).keys.map(({ id }) => id);

  it("stores the keys in plain text, readable by root only, without autolock", async () => {
    const ids = await keyIds(vault);
    const again = await opened();
    assert.equal(again.isLocked, false);
    assert.deepEqual(await keyIds(again), ids);
    assert.equal((await again.loadIdentity()).nodeId, "node1");
    for (const name of files) assert.equal(statSync(join(folder, name)).mode & 0o777, 0o600);
  });

  it("encrypts the keys with the unlock key, and adds a new data key", async () => {
    const [old] = await keyIds(vault);
    const before = files.map((name) => text(name));
    await vault.setUnlockKey(firstKey, 5);
    const secret = (JSON.parse(before[1] ?? "") as { keys: { key: string }[] }).keys[0]?.key ?? "";
    assert.ok(!text("swarm-data-keys.json").includes(secret));
    assert.match(text("swarm-node.key"), /BEGIN ENCRYPTED PRIVATE KEY/);
    for (const name of files) assert.equal(statSync(join(folder, name)).mode & 0o777, 0o600);

    const again = await opened();
    assert.equal(again.isLocked, true);
    assert.equal((await again.loadIdentity()).privateKeyPem, "");
    for (const key of ["", "SWMKEY-1-abc", "SWMTKN-1-a-b"]) {
      await assert.rejects(again.unlock(key), (error) => isClusterError(error, "INVALID_ARGUMENT"));
    }
    await assert.rejects(again.unlock(secondKey), {
      code: "UNAUTHENTICATED",
      message:
        /^swarm could not be unlocked: invalid key provided; give the one .*"swarm unlock-key"/,
    });
    assert.equal(again.isLocked, true);
    await again.unlock(` ${firstKey}\n`);
    assert.equal(again.isLocked, false);
    const ids = await keyIds(again);
    assert.deepEqual([ids.length, ids[0]], [2, old]);
    assert.match((await again.loadIdentity()).privateKeyPem, /BEGIN PRIVATE KEY/);
    await again.removeDataKeysBefore(must(again.newestOfSeveralDataKeys(), "a newer key"));
    assert.deepEqual(await keyIds(again), ids.slice(1));
  });

  it("follows a changed unlock key, and decrypts the keys when autolock is turned off", async () => {
    await vault.setUnlockKey(firstKey, 5);
    await vault.setUnlockKey(secondKey, 6);
    const locked = await opened();
    await assert.rejects(locked.unlock(firstKey), /invalid key provided/);
    await locked.unlock(secondKey);
    assert.equal((await keyIds(locked)).length, 3);
    await locked.setUnlockKey("", 7);
    for (const name of files) {
      assert.doesNotMatch(text(name), /ENCRYPTED|locked|SWMKEY/);
      assert.equal(statSync(join(folder, name)).mode & 0o777, 0o600);
    }
    const open = await opened();
    assert.equal(open.isLocked, false);
    assert.equal((await open.loadIdentity()).nodeId, "node1");
  });

  it("ignores older states of the cluster, which appear when the log is replayed", async () => {
    await vault.setUnlockKey(firstKey, 5);
    await vault.setUnlockKey(secondKey, 9);
    const again = await opened();
    await again.unlock(secondKey);
    await again.setUnlockKey("", 3);
    await again.setUnlockKey(firstKey, 5);
    await (await opened()).unlock(secondKey);
  });

  it("follows an unlock key that changed while the daemon was stopped", async () => {
    await vault.setUnlockKey(firstKey, 5);
    const again = await opened();
    await again.unlock(firstKey);
    await again.setUnlockKey(secondKey, 12);
    await (await opened()).unlock(secondKey);
  });

  it("encrypts a renewed private key on a manager, but not on a worker", async () => {
    await vault.setUnlockKey(firstKey, 5);
    await vault.saveIdentity(ca.identity("node1", "manager"));
    assert.match(text("swarm-node.key"), /ENCRYPTED/);
    await vault.saveIdentity(ca.identity("node1", "worker"));
    assert.doesNotMatch(text("swarm-node.key"), /ENCRYPTED/);
    // As after a crash before the next line: what the manager left does not lock the worker.
    assert.equal((await opened()).isLocked, false);
    await vault.becomeWorker();
    assert.ok(!existsSync(join(folder, "swarm-data-keys.json")));
    await vault.dataKeys();
    assert.doesNotMatch(text("swarm-data-keys.json"), /"locked"/);
  });

  it("encrypts the key of a pending certificate request too", async () => {
    const next = ca.identity("node1", "manager").privateKeyPem;
    await vault.saveNextKey(next, "manager");
    await vault.setUnlockKey(firstKey, 5);
    assert.match(text("swarm-node.key.next"), /ENCRYPTED/);
    // As after a crash before the lock had reached it.
    await new KeyFile(folder).saveNextKey(next);
    const again = await opened();
    await again.unlock(firstKey);
    assert.match(text("swarm-node.key.next"), /ENCRYPTED/);
    assert.equal(await again.loadNextKey(), next);
    await again.setUnlockKey("", 6);
    assert.equal(text("swarm-node.key.next"), next);
    assert.equal((await opened()).isLocked, false);
    await vault.saveNextKey(next, "worker");
    assert.equal(text("swarm-node.key.next"), next);
  });

  it("opens an encrypted key file of a manager that became a worker", async () => {
    const identity = ca.identity("node1", "worker");
    await new KeyFile(folder).save(identity, firstKey);
    rmSync(join(folder, "swarm-data-keys.json"));
    const again = await opened();
    assert.equal(again.isLocked, true);
    await assert.rejects(again.unlock(secondKey), /invalid key provided/);
    await again.unlock(firstKey);
    assert.equal((await again.loadIdentity()).privateKeyPem, identity.privateKeyPem);
    await again.becomeWorker();
    assert.equal((await opened()).isLocked, false);
  });

  // After a crash one file may be old and the other new: the new unlock key must open both.
  const changes = [
    { name: "turning on autolock", from: "", to: firstKey },
    { name: "changing the unlock key", from: firstKey, to: secondKey },
    { name: "turning off autolock", from: firstKey, to: "" },
  ];
  for (const { name, from, to } of changes) {
    it(`survives a crash while ${name}`, async () => {
      await vault.setUnlockKey(from, 5);
      const before = `${folder}-before`;
      cpSync(folder, before, { recursive: true });
      try {
        // Simulates the crash: the private key cannot be written any more.
        await mkdir(join(folder, "swarm-node.key.next"));
        await assert.rejects(vault.setUnlockKey(to, 6));
        rmSync(join(folder, "swarm-node.key.next"), { recursive: true });
        assert.equal(text("swarm-node.key"), text("swarm-node.key", before));
        const again = await opened();
        assert.equal(again.isLocked, to !== "");
        if (to !== "") await again.unlock(to);
        assert.equal((await again.loadIdentity()).nodeId, "node1");
        assert.equal(/ENCRYPTED/.test(text("swarm-node.key")), to !== "");
        assert.doesNotMatch(text("swarm-data-keys.json"), /SWMKEY/);
        const third = await opened();
        if (to !== "") await third.unlock(to);
        assert.equal((await third.loadIdentity()).nodeId, "node1");
        // Without a restart, the next attempt completes the change.
        await vault.setUnlockKey(to, 6);
        assert.equal((await vault.loadIdentity()).nodeId, "node1");
      } finally {
        rmSync(before, { recursive: true, force: true });
      }
    });
  }

  it("creates no new data keys when a log exists whose keys are missing", async () => {
    await writeLogFormat(join(folder, "log"), "encrypted");
    rmSync(join(folder, "swarm-data-keys.json"));
    const again = await opened();
    await assert.rejects(again.dataKeys(), (error) => isClusterError(error, "DATA_LOSS"));
    assert.ok(!existsSync(join(folder, "swarm-data-keys.json")));
  });
});
