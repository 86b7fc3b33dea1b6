import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { shiftedClock } from "../../support/cluster/shifted-clock.ts";
import { skep } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import {
  assertContent,
  type Content,
  StorageCluster,
} from "../../support/data-scenarios/storage/storage-cluster.ts";
import { changeVersion, upgradeStopped } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";
import { nameOf } from "../../support/volumes/backup-cluster.ts";
import { canMount } from "../../support/volumes/loop-file-system.ts";
import { volumesOf } from "../../support/volumes/moving-service.ts";

/** The swarm distrusts a step of all clocks by more than a day. */
const clockStepMs = 22 * 3_600_000;

interface StaleCopy {
  readonly ID: string;
  readonly Since: string;
  readonly ExpiresAt: string | undefined;
}

interface Backup {
  readonly id: string;
  readonly content: Content;
  readonly snapshotIds: readonly string[];
}

// Each case continues with the cluster that the previous one left. The retention keeps three backups.
for (const version of ["0.6.0", "0.7.0"] as const) {
  describe(`the backups and stale copies of ${version}`, function () {
    this.timeout(600_000);
    let storage: StorageCluster;
    let h1: TestDaemon, h2: TestDaemon, h3: TestDaemon;
    /** The last backup before a restore, which the retention must spare for 30 days. */
    let held: Backup;
    let old: Backup[];
    let firstNew: Backup;
    /** What a restore has set aside on h2, and what a move has left there. */
    let replaced: Content, moved: Content;
    let oldCopies: StaleCopy[];

    before(async function () {
      if (!canMount("ext4")) this.skip();
      const scenario = { fileSystems: ["ext4", "ext4", "ext4"], keep: 3 } as const;
      storage = await StorageCluster.create(scenario, { build: await releasedBuild(version) });
      [h1, h2, h3] = [storage.cluster.first, storage.home, storage.host(1)];
      held = await backUp();
      replaced = change();
      await run("volume restore data");
      moved = change();
      await run("volume move data h1");
      old = [await backUp(), await backUp(), await backUp()];
      oldCopies = await untilStaleCopies(2);
    });
    after(() => storage?.cluster.destroy());

    it("are listed as before after the upgrade", async () => {
      const backups = await storage.backups();
      await h1.stop("SIGKILL"); // On SIGTERM it would remove its placeholders.
      assert.equal(hasOldPlaceholders(), version === "0.7.0");
      await upgradeStopped(storage.cluster);
      await storage.settle();
      assert.deepEqual(await storage.backups(), backups);
      assert.deepEqual(await untilStaleCopies(2), oldCopies);
    });

    it("lose only the oldest backup without a hold to the first new backup", async () => {
      firstNew = await backUp();
      await assertOnly([held, ...old.slice(1), firstNew], old.slice(0, 1));
      await until("no placeholders", 60_000, () => !hasOldPlaceholders());
    });

    it("can be restored", async () => {
      for (const [index, { id, content }] of [held, ...old.slice(1)].entries()) {
        await run(`volume restore data --at ${id} --into check${index} --node h1`);
        assertContent(storage.content(h1, `check${index}`), content, `backup ${id} differs`);
      }
    });

    it(`are followed by backups that a node of ${previousRelease} restores and expires`, async () => {
      await changeVersion(storage.cluster, h3, await releasedBuild(previousRelease));
      const secondNew = await backUp();
      for (const [index, { id, content }] of [firstNew, secondNew].entries()) {
        await run(`volume restore data --at ${id} --into new${index} --node h3`);
        assertContent(storage.content(h3, `new${index}`), content, `backup ${id} differs`);
      }
      await run("volume move data h3");
      const ofOldNode = await backUp();
      await assertOnly([held, firstNew, secondNew, ofOldNode], []);
      await changeVersion(storage.cluster, h3, projectRoot);
      await storage.settle();
      await assertOnly([held, secondNew, ofOldNode, await backUp()], [...old, firstNew]);
    });

    it("can be put into another volume", async () => {
      const copy = oldCopies.find(({ ExpiresAt }) => ExpiresAt !== undefined);
      await run(`volume restore data --copy ${copy?.ID} --into second --node h1`);
      assertContent(storage.content(h1, "second"), moved, "the stale copy differs");
    });

    it("lose the copy that a move has left after seven days, and no other", async () => {
      await run("swarm update --dispatcher-heartbeat 3s");
      const clocks = [];
      for (const daemon of [h1, h2, h3]) {
        const clock = shiftedClock(daemon.host);
        daemon.prefix = [...daemon.prefix, ...clock.prefix];
        await daemon.restartAs(projectRoot);
        clocks.push({ ...clock, name: nameOf(daemon) });
      }
      await storage.settle();
      for (let step = 1; step <= 8; step += 1) {
        assert.equal((await staleCopies()).length, 2, `before step ${step}`);
        // One clock stays behind, because its problem shows that the others have become the agreed time.
        const late = must(clocks[step % 3], "a clock");
        for (const clock of clocks) if (clock !== late) clock.setOffset(step * clockStepMs);
        const problem = new RegExp(`clock of node ${late.name} is .* behind`);
        await until(`${problem}`, 120_000, async () =>
          problem.test((await storage.skep("status")).output),
        );
      }
      for (const clock of clocks) clock.setOffset(8 * clockStepMs);
      const permanent = oldCopies.filter(({ ExpiresAt }) => ExpiresAt === undefined);
      assert.deepEqual(await untilStaleCopies(1), permanent);
    });

    it("bring back the data that a restore has set aside", async () => {
      const [copy] = await untilStaleCopies(1);
      await run(`volume use data h2 --copy ${copy?.ID}`);
      assertContent(storage.content(), replaced, "the stale copy differs");
    });

    async function run(line: string): Promise<string> {
      const output = await skep(h1, ...line.split(" "));
      await storage.settle();
      return output;
    }

    function hasOldPlaceholders(): boolean {
      const folder = join(volumesOf(h1), ".backup-baselines");
      const id = must(old.at(-1), "a backup").id.slice(0, 8);
      return existsSync(folder) && readdirSync(folder).some((name) => name.startsWith(id));
    }

    function change(): Content {
      storage.change(["cat /proc/sys/kernel/random/uuid > step"]);
      return storage.content();
    }

    async function backUp(): Promise<Backup> {
      const content = change();
      const id = (await run("volume backup -q data")).trim();
      return { id, content, snapshotIds: Object.values(await storage.repository.snapshotsOf(id)) };
    }

    async function assertOnly(kept: readonly Backup[], expired: readonly Backup[]): Promise<void> {
      const short = (id: string) => id.slice(0, 8);
      assert.deepEqual(
        (await storage.backups()).map(({ ID }) => short(ID)),
        kept.map(({ id }) => short(id)),
      );
      const stored = storage.repository.snapshotIds();
      const left = expired.flatMap(({ snapshotIds }) =>
        snapshotIds.filter((id) => stored.includes(id)),
      );
      assert.deepEqual(left, []);
    }

    async function staleCopies(): Promise<StaleCopy[]> {
      const { StaleCopies } = await storage.volume();
      return StaleCopies.filter(({ Hostname, Aside }) => Hostname === "h2" && Aside).map(
        ({ ID, Since, ExpiresAt }) => ({ ID, Since, ExpiresAt }),
      );
    }

    function untilStaleCopies(count: number): Promise<StaleCopy[]> {
      return until(`${count} stale copies on h2`, 60_000, async () => {
        const copies = await staleCopies();
        return copies.length === count && copies;
      });
    }
  });
}
