import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { imageFile } from "../../../src/platform/backups/manager/repository/image-snapshots.ts";
import { getJson, joinSwarm, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { loadRandomImage } from "../../support/images/image-hosts.ts";
import { until } from "../../support/until.ts";

// Each case continues with what the one before has left.
describe("images in the repository", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let builder: TestDaemon;
  let manager: TestDaemon;
  let worker: TestDaemon;
  const at = (name: string) => join(manager.host.stateDir, name);
  const run = (by: TestDaemon, line: string) => skep(by, ...line.split(" "));
  const create = (flags: string) =>
    run(cluster.first, `service create -d --stop-grace-period=0s ${flags}`);
  const shown = (by: TestDaemon) => run(by, "swarm repository show");
  const runs = (name: string) => cluster.converged(name, 1, { timeoutMs: 180_000, by: manager });

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, spares: 3 });
    await cluster.heartbeatEvery("30s");
    builder = must(cluster.spares[0], "a host");
    manager = must(cluster.spares[1], "a new host");
    worker = must(cluster.spares[2], "a second new host");
    await loadRandomImage(cluster.first, "site:1", 1);
    mkdirSync(at("site"));
    writeFileSync(at("site/large"), `${randomBytes(100_000).toString("hex")}\nthe end\n`);
    writeFileSync(
      at("site/compose.yaml"),
      'services: { web: { image: "site:1", volumes: ["./large:/large:ro"] } }',
    );
    await run(cluster.first, `deploy --resolve-image never -f ${at("site/compose.yaml")}`);
    await joinSwarm(builder, "worker", cluster.first);
    await run(cluster.first, "node update --label-add=skep.image-tags=trust h2");
    writeFileSync(at("password"), "correct horse\n");
    await run(cluster.first, `secret create restic ${at("password")}`);
    await run(cluster.first, `swarm repository set ${at("backups")} --password-secret=restic`);
    await run(cluster.first, "swarm repository backup");
    for (const tag of ["app:1", "app:2", "plain:1", "unused:1"])
      await loadRandomImage(builder, tag, 3e6);
  });
  after(() => cluster?.destroy());

  it("are a problem when the repository vanishes during their upload", async () => {
    const isUploading = async () =>
      (
        await tryCommand("pgrep", [
          "-P",
          `${cluster.first.pid}`,
          "-f",
          `stdin-filename=${imageFile}`,
        ])
      ).exitCode === 0 && readdirSync(at("backups/locks")).length > 0;
    // While the only node with the image is suspended, the upload cannot end.
    const pid = must(builder.pid, "the builder's process");
    process.kill(pid, "SIGSTOP");
    try {
      await create("--name=app --constraint=node.role==worker app:1");
      await until("the upload", 120_000, isUploading, 200);
      renameSync(at("backups"), at("away"));
    } finally {
      process.kill(pid, "SIGCONT");
    }
    await until(
      "the problem",
      120_000,
      async () =>
        /the backup of image app:1\S* is missing/.test((await cluster.first.skep("status")).stdout),
      1_000,
    );
    assert.match(await shown(cluster.first), /could not be saved: there is no repository/);
    rmSync(at("backups"), { recursive: true, force: true });
    renameSync(at("away"), at("backups"));
  });

  it("are all saved when a backup of the swarm has ended", async () => {
    await run(cluster.first, "service update -d --image=app:2 app");
    await create("--name=plain --no-resolve-image plain:1");
    await run(cluster.first, "swarm repository backup");
    assert.match(await shown(cluster.first), /Saved:\s+5 of 5/);
    assert.doesNotMatch((await cluster.first.skep("status")).stdout, /backup/);
  });

  it("come back on new hosts, with their tags, and no task fails meanwhile", async () => {
    await Promise.all([cluster.first, builder].map(({ host }) => host.die()));
    await run(
      manager,
      `swarm restore --repository=${at("backups")} --password-file=${at("password")} --remove-old-nodes`,
    );
    await runs("plain");
    await runs("site_web");
    assert.equal(await run(manager, "service exec site_web tail -n1 /large"), "the end\n");
    await joinSwarm(worker, "worker", manager);
    await runs("app");
    assert.match(await run(worker, "image ls"), /^app +2 /m);
    assert.doesNotMatch(await run(manager, "service ps --no-trunc app plain"), /No such image/);
  });

  it("serve a rollback, also after the old swarm's snapshots are removed", async () => {
    await run(manager, "swarm repository backup");
    const { Host } = JSON.parse(await run(manager, "swarm repository show --json"));
    const restic = (...args: string[]) =>
      runCommand("restic", ["--no-cache", "-r", at("backups"), "-p", at("password"), ...args], {
        timeoutMs: 120_000,
      });
    const all: { id: string; hostname: string }[] = JSON.parse(
      (await restic("snapshots", "--json", "--no-lock")).stdout,
    );
    const old = all.filter(({ hostname }) => hostname !== Host).map(({ id }) => id);
    await until(
      "the lock",
      120_000,
      () => restic("forget", ...old).then(Boolean, () => false),
      1_000,
    );
    await run(manager, "service rollback -d app");
    await until(
      "the old image to run",
      180_000,
      async () => /app:1/.test(await run(worker, "ps")),
      1_000,
    );

    mkdirSync(at("by-hand"));
    // The latest of all may be that of the mounted file, which only a restore of the swarm reads.
    const { Id } = await getJson<{ Id: string }>(worker, "/images/app:2/json");
    await restic(
      "restore",
      "--no-lock",
      "latest",
      `--tag=skep-image,id=${Id}`,
      `--target=${at("by-hand")}`,
    );
    assert.match(await run(manager, `load -i ${at("by-hand/image.tar")}`), /Loaded image ID/);
  });
});
