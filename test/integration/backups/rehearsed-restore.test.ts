import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { RepositoryJson } from "../../../src/api/wire/swarm-repository.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

const receiverMain = fileURLToPath(
  new URL("../../support/programs/webhook-receiver-main.js", import.meta.url),
);

// Each case continues with what the one before has left.
describe("a swarm that is restored while the original runs", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let copy: TestDaemon;
  let receiver: ChildProcess;
  const calls: string[] = [];
  // Each run of a job notes its name on its own host.
  const runsOn = ({ host }: TestDaemon): string[] => {
    const file = join(host.stateDir, "d/volumes/runs/_data/names");
    return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
  };
  const status = async () => (await copy.skep("status")).stdout;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, spares: 1, images: [scriptImage] });
    const { first } = cluster;
    copy = must(cluster.spares[0], "a spare host");
    // Both hosts have the URL's address, but only the calls of the restored swarm arrive here.
    receiver = copy.host.spawn(process.execPath, [receiverMain, "127.0.0.1", "8099", "/hook"], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    createInterface(must(receiver.stdout, "its output")).on("line", (line) => {
      if (line !== '"listening"') calls.push(JSON.parse(line));
    });
    const url = "http://127.0.0.1:8099/hook";
    const webhook = { URL: url, HeartbeatURL: url, After: 1e9 };
    assert.equal((await first.api("POST", "/swarm/webhook", webhook)).status, 200);
    const jobs = {
      report: ["true", "--mode=replicated-job", "--label=skep.schedule=* * * * *"],
      migrate: ["sleep 9999", "--mode=replicated-job"],
      prepare: ["true", "--mode=global-job"],
    };
    for (const [name, [script, ...flags]] of Object.entries(jobs)) {
      await skep(
        first,
        ...["service", "create", "-d", `--name=${name}`, "--stop-grace-period=0s", ...flags],
        "--mount=src=runs,dst=/runs,volume-label=skep.volume=cache",
        ...[scriptImage.tag, "sh", "-c", `echo ${name} >> /runs/names; ${script}`],
      );
    }
    await until("two runs", 60_000, () => runsOn(first).length >= 2);
    const { folder, passwordFile } = await setQuickRepository(first);
    await skep(first, "swarm", "repository", "backup");
    const { stderr } = await copy.skep(
      ...["swarm", "restore", `--repository=${folder}`, `--password-file=${passwordFile}`],
      "--remove-old-nodes",
    );
    assert.match(stderr, /holds jobs migrate, prepare.* report, alerts and the heartbeat/);
  });
  after(async () => {
    receiver?.kill();
    await cluster?.destroy();
  });

  it("starts no job and calls no URL, also after a restart, and says why", async () => {
    await copy.stop();
    await copy.start();
    await skep(cluster.first, "swarm", "repository", "backup");
    const { LastBackup } = await getJson<RepositoryJson>(cluster.first, "/swarm/repository");
    const minute = must(LastBackup, "a backup").Time.slice(0, "YYYY-MM-DDTHH:MM".length);
    await sleep(65_000); // A run is due in this time.
    const text = await status();
    assert.match(text, new RegExp(`writing to the repository at ${minute}.*swarm resume`, "s"));
    assert.deepEqual([runsOn(copy), calls], [[], []]);
    assert.match(await skep(copy, "swarm", "webhook", "show"), /Held: +alerts and heartbeat/);
  });

  it("runs a held job on request", async () => {
    await skep(copy, "job", "run", "report");
    assert.deepEqual(runsOn(copy), ["report"]);
  });

  it("releases all of it with one command", async () => {
    assert.match(await skep(copy, "swarm", "resume"), /^Released jobs migrate, prepare/);
    await until("a run of each job", 120_000, () => {
      const runs = runsOn(copy).slice(1);
      return ["migrate", "prepare", "report"].every((name) => runs.includes(name));
    });
    await until("a heartbeat", 30_000, () => calls.includes("beat"));
    assert.doesNotMatch(await status(), /swarm resume/);
    assert.match(await skep(copy, "swarm", "resume"), /holds no jobs or alerts/);
    await skep(copy, "service", "create", "-d", "--name=broken", scriptImage.tag, "false");
    await until("an alert", 90_000, () => calls.some((text) => text.includes("broken")));
  });
});
