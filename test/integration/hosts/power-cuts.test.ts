import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { getJson } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { CutBench } from "../../support/disks/cut-bench.ts";
import { hasLoopDevices, TestDisk } from "../../support/disks/test-disk.ts";
import { type Trial, writingCommands } from "../../support/disks/writing-commands.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { until } from "../../support/until.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const commands = Object.entries(writingCommands);
const seed = wholeNumber("SKEP_TEST_SEED", 0);
const random = seededRandom(seed);

// Two rounds cut during and after each command. Eight do so on both file systems, and with both kinds of loss.
const cuts = Array.from(
  { length: wholeNumber("SKEP_TEST_CUTS", 2 * commands.length) },
  (_, number) => {
    const [index, round] = [number % commands.length, seed + Math.floor(number / commands.length)];
    const [command, prepare] = must(commands[index], "a command");
    return {
      number,
      command,
      prepare,
      moment: round % 2 === 0 ? "after" : "during",
      type: (index + round + (round >> 1)) % 2 === 0 ? "xfs" : "ext4",
      loss: ((index >> 1) + (index >> 3) + (round >> 2)) % 2 === 0 ? "data" : "names and data",
      share: random.float(),
    } as const;
  },
);

for (const type of ["xfs", "ext4"] as const) {
  describe(`power cuts on ${type}, seed ${seed}${hasLoopDevices ? "" : " (skipped: no loop devices)"}`, function () {
    this.timeout(400_000);
    let network: TestNetwork | undefined;
    let bench: CutBench;

    // A cut that fails may leave anything, so the next one gets new hosts.
    beforeEach(async function () {
      if (!hasLoopDevices) this.skip();
      if (network !== undefined) return;
      network = await createHosts(1);
      const peer = new TestDaemon(await network.addHost());
      const daemon = new TestDaemon(must(network.hosts[0], "a host"));
      const [disk] = await Promise.all([TestDisk.create(daemon, type), peer.start()]);
      bench = new CutBench(disk, peer);
      await bench.prepare();
    });
    afterEach(async function () {
      if (this.currentTest?.state !== "failed") return;
      process.stdout.write(readFileSync(bench.daemon.logFile, "utf8").slice(-3000));
      await network?.destroy();
      network = undefined;
    });
    after(() => network?.destroy());

    for (const { number, command, prepare, moment, loss, share } of cuts.filter(
      (cut) => cut.type === type,
    )) {
      it(`cut ${number}, ${moment} ${command}, loses unsynced ${loss} and nothing else`, async () => {
        const { disk } = bench;
        const trial = await prepare(bench, `cut${number}`);
        await bench.sync();
        const lastWrite = disk.writes() + Math.ceil(share * trial.writes);
        let isAcknowledged = false;
        const running = trial.run().then(() => {
          isAcknowledged = true;
        });
        // Writes are counted instead of time, so that a busy machine cuts at about the same places.
        const isDue = () => isAcknowledged || disk.writes() >= lastWrite;
        await (moment === "after"
          ? running
          : Promise.race([running, until("the cut", 180_000, isDue, 1)]));
        disk.cutPower(loss);
        bench.endClients();
        const wasAcknowledged = isAcknowledged;
        await disk.boot();
        await running.catch(() => {});
        await bench.isMember();
        await bench.assertOldData();
        if (wasAcknowledged) assert.ok(await trial.holds(), "an acknowledged change is lost");
        else await complete(trial);
        if (trial.changesSwarm) await bench.renewSwarm();
      });
    }

    it("loses a file that nobody has synced, but no container whose records are unreadable", async () => {
      const { disk, daemon } = bench;
      const { Id } = await getJson<{ Id: string }>(daemon, "/containers/old/json");
      const folder = `containers/containers/${Id}`;
      // The runtime's records can be made again, and the container's own cannot.
      const records =
        type === "xfs"
          ? [`${folder}/state.json`, `${folder}/container.json`]
          : [`hand-made/${Id}.json`];
      for (const record of records) writeFileSync(disk.path(record), "");
      await bench.sync();
      writeFileSync(disk.path("unsynced"), "text");
      disk.cutPower("names and data");
      await disk.boot();
      assert.ok(
        !existsSync(disk.path("unsynced")) || readFileSync(disk.path("unsynced")).length === 0,
      );
      assert.equal(readFileSync(disk.path(`${folder}/upper/file`), "utf8"), "precious\n");
      if (type === "xfs") await bench.assertOldData();
    });
  });
}

// The swarm may go on with an interrupted command by itself, and refuse another meanwhile.
async function complete(trial: Trial): Promise<void> {
  let refusal: unknown = "none";
  await until(
    "the effect of the repeated command",
    120_000,
    async () => {
      if (await trial.holds()) return true;
      refusal = await trial.run().then(() => "none", String);
      return refusal === "none" && (await trial.holds());
    },
    1000,
  ).catch((error: unknown) => assert.fail(`${error}; last refusal: ${refusal}`));
}
