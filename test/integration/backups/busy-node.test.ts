import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { BackupStatusJson } from "../../../src/api/wire/volume-backup.ts";
import { runCommand } from "../../../src/base/command.ts";
import { findProgram } from "../../../src/runtime/find-program.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";
import { canMount, giveVolumesFileSystem } from "../../support/volumes/loop-file-system.ts";
import { plainRestic } from "../../support/volumes/repositories.ts";

const mebibyte = 2 ** 20;

// Each case continues with what the one before has left.
describe("backups on a well-filled node", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  const at = (path: string) => join(cluster.first.host.stateDir, path);
  const run = (line: string, ...more: string[]) => skep(cluster.first, ...line.split(" "), ...more);
  const write = (volume: string, name: string, data: Buffer | string) =>
    writeFileSync(at(`d/volumes/${volume}/_data/${name}`), data);
  const statusOf = (volume: string) =>
    getJson<BackupStatusJson>(cluster.first, `/swarm/volumes/${volume}/backup`);
  const restic = (...args: string[]) => plainRestic(at("repository"), at("password"), ...args);
  const backUp = async (volume: string) => (await run(`volume backup -q ${volume}`)).trim();

  /** While the file "hold" exists, restic waits before it saves "uploads". With "slow", so does the pass in a pause. */
  async function wrapPrograms(): Promise<void> {
    const scripts = {
      restic: `case "$*" in *--tag=volume=uploads*) while [ -e ${at("hold")} ]; do touch ${at("held")}; sleep 0.1; done ;; esac`,
      setpriv: `case "$*" in *" last") [ ! -e ${at("slow")} ] || sleep 2 ;; esac`,
    };
    mkdirSync(at("bin"));
    for (const [name, script] of Object.entries(scripts)) {
      const text = `#!/bin/sh\n${script}\nexec ${await findProgram(name)} "$@"\n`;
      writeFileSync(at(`bin/${name}`), text, { mode: 0o755 });
    }
    const { PATH } = process.env;
    cluster.first.prefix = ["env", `PATH=${at("bin")}:${PATH}`];
  }

  const mountOf = (name: string, pause: string) =>
    `src=${name},dst=/data,volume-label=skep.backup=@yearly,volume-label=skep.backup.max-pause=${pause}`;

  before(async function () {
    if (!canMount("ext4")) this.skip();
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    await wrapPrograms();
    await giveVolumesFileSystem(cluster.first, { kind: "ext4", sizeMiB: 160 });
    writeFileSync(at("password"), "password");
    await until("a leader", 60_000, () => run("node ls").then(Boolean, () => false));
    await run(`secret create restic ${at("password")}`);
    await run(`swarm repository set ${at("repository")} --password-secret=restic`);
    for (const name of ["db", "uploads"]) {
      await run(
        `service create --name=${name} --stop-grace-period=0s --mount=${mountOf(name, "1m")} ${scriptImage.tag} sleep 9999`,
      );
    }
    write("db", "rows", "first");
    write("uploads", "film", randomBytes(90 * mebibyte));
  });
  after(() => cluster?.destroy());

  it("backs up a small volume while a large one is being uploaded", async () => {
    writeFileSync(at("hold"), "");
    await run("volume backup --detach uploads");
    await until("the large backup runs", 90_000, () => existsSync(at("held")));
    assert.equal(await restic("dump", await backUp("db"), "/_data/rows"), "first");
    assert.equal((await statusOf("uploads")).Running?.Phase, "copying");
    rmSync(at("hold"));
  });

  it("backs up a volume that is larger than the free space", async () => {
    await until(
      "the backup has ended",
      120_000,
      async () => (await statusOf("uploads")).Pending.length === 0,
    );
    assert.equal((await statusOf("uploads")).Error, "");
    write("uploads", "new", "four");
    const id = await backUp("uploads");
    await restic("restore", id, `--target=${at("restored")}`);
    await runCommand("diff", ["-r", at("restored/_data"), at("d/volumes/uploads/_data")]);
  });

  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    it(`builds on the last backup after the daemon was ended by ${signal}`, async () => {
      const before = (await statusOf("uploads")).Last?.ID ?? "none";
      await cluster.first.stop(signal);
      await cluster.first.start();
      await cluster.converged("uploads", 1);
      const [{ parent }] = JSON.parse(await restic("snapshots", "--json", await backUp("uploads")));
      assert.equal(parent.slice(0, 8), before.slice(0, 8));
    });
  }

  it("does not retry a backup that has used up its pause, until the limit is raised", async () => {
    const limitPause = (pause: string) =>
      run(`service update --mount-add=${mountOf("db", pause)} db`);
    await limitPause("1s");
    writeFileSync(at("slow"), "");
    const result = await cluster.first.skep("volume", "backup", "db");
    assert.match(failed("the backup", result), /pause of 1 s.*skep.backup.max-pause=1m/);
    assert.match((await statusOf("db")).Next ?? "", /-01-01T00:00/);
    await limitPause("1m");
    await until(
      "the retry succeeds",
      120_000,
      async () => (await statusOf("db")).Error === "",
      500,
    );
  });
});
