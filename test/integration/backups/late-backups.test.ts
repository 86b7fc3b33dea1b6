import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RestorePlanJson } from "../../../src/api/wire/volume-backup.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { BackupCluster } from "../../support/volumes/backup-cluster.ts";
import { plainRestic } from "../../support/volumes/repositories.ts";

// Each case continues with what the one before has left.
describe("a host that is cut off during a backup, and still reaches the repository", function () {
  this.timeout(300_000);
  let site: BackupCluster;
  let [restoredId, lateId] = ["", ""];
  const volume = (...args: string[]) => skep(site.manager, "volume", ...args);
  const restic = (...args: string[]) => plainRestic(site.repository, site.passwordFile, ...args);
  const ids = async () => (await site.backups()).map(({ ID }) => ID);
  const mark = () => readFileSync(site.dataOf(site.small, "mark"), "utf8");
  const backUpUntilLocked = async () => {
    await volume("backup", "--detach", "data");
    const isLocked = async () => (await site.status()).Running?.Phase === "locked";
    await until("the backup waits for the lock", 90_000, isLocked, 200);
  };
  /** `key passwd` holds an exclusive lock while it waits for its input, and exits if another command has a lock. */
  const leaveExclusiveLock = async () => {
    const args = ["--no-cache", "-r", site.repository, "-p", site.passwordFile, "key", "passwd"];
    const attempt = async () => {
      const child = spawn("restic", args, { stdio: ["pipe", "ignore", "ignore"] });
      const exit = once(child, "exit");
      const hasLock = async () => {
        const [id, other] = readdirSync(join(site.repository, "locks"));
        if (id === undefined || other !== undefined) return false;
        const lock = await restic("cat", "lock", "--no-lock", id).catch(() => "{}");
        return JSON.parse(lock).pid === child.pid;
      };
      const isSettled = async () => child.exitCode !== null || (await hasLock());
      await until("a lock", 60_000, isSettled, 200).finally(() => child.kill("SIGKILL"));
      await exit;
      return child.exitCode === null;
    };
    await until("an exclusive lock", 120_000, attempt, 500);
  };

  before(async () => {
    site = await BackupCluster.create();
    await site.setRepository();
    // A schedule would repeat the abandoned backup on the new node, at a time that the test does not control.
    await site.createService(site.large, "skep.backup=off", "skep.backup.keep=1");
    writeFileSync(site.dataOf(site.large, "mark"), "restored");
    await volume("backup", "data");
    restoredId = must((await ids())[0], "a backup");
    writeFileSync(site.dataOf(site.large, "mark"), "late");
    await site.cluster.heartbeatEvery("1s");
    await leaveExclusiveLock();
    await backUpUntilLocked();
    await site.large.host.partition();
    await until("the node is down", 90_000, async () => (await site.volume()).State !== "ready");
    await site.cluster.heartbeatEvery("5s");
  });
  after(() => site?.cluster.destroy());

  it("is replaced without waiting for an exclusive lock", async () => {
    await volume("restore", "data");
    await site.writes(site.small);
    assert.equal(mark(), "restored");
  });

  it("completes its backup, which removes no other and is not the newest", async () => {
    await restic("unlock", "--remove-all");
    const count = () =>
      readFileSync(site.large.logFile, "utf8").split("backed up a volume").length - 1;
    await until("the end of the late backup", 120_000, () => count() === 2, 500);
    const [first, late, ...others] = await site.backups();
    lateId = must(late, "the late backup").ID;
    assert.deepEqual(
      [first?.ID, first?.Late, late?.Late, others],
      [restoredId, undefined, true, []],
    );
    const plan = await getJson<RestorePlanJson>(site.manager, "/swarm/volumes/data/restore-plan");
    assert.equal(plan.Backup.ID, restoredId);
    assert.equal(
      (await site.manager.api("POST", "/swarm/volumes/data/fetch?path=mark")).body,
      "restored",
    );
    assert.match(await volume("verify", "data"), new RegExp(restoredId.slice(0, 8)));
    assert.match(await volume("backups", "data"), /is used only by its ID: node h2 completed it/);
  });

  it("delays the new node's backups with an exclusive lock, until that is removed", async () => {
    await leaveExclusiveLock();
    await backUpUntilLocked();
    await restic("unlock", "--remove-all");
    assert.equal((await site.ended(site.small)).Error, "");
  });

  it("has its backup spared by the retention rule, and restored by its ID", async () => {
    await volume("backup", "data");
    const newestId = (await ids()).at(-1);
    const isExpired = async () => (await ids()).join() === `${lateId},${newestId}`;
    await until("the expiry", 180_000, isExpired, 2_000);
    await volume("restore", `--at=${lateId}`, "data");
    assert.equal(mark(), "late");
  });
});
