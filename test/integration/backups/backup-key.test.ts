import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  docker,
  failed,
  getJson,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

const fileWith = (schedule: string) => `x-skep-backup: "${schedule}"
services:
  db:
    image: ${scriptImage.tag}
    command: sh -c 'echo row > /data/rows; exec sleep 1000'
    stop_signal: SIGKILL
    volumes: [./data:/data]
  log:
    image: ${scriptImage.tag}
    command: sleep 1000
    stop_signal: SIGKILL
    volumes: [log:/log]
    deploy: {resources: {limits: {pids: 99}}}
volumes:
  log:
`;

describe("a project with x-skep-backup", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  const at = (name: string) => join(cluster.first.host.stateDir, name);
  const deploy = (schedule: string, ...flags: string[]) => {
    writeFileSync(at("shop/compose.yml"), fileWith(schedule));
    return cluster.first.skep(
      "deploy",
      "-f",
      at("shop/compose.yml"),
      "--resolve-image=never",
      ...flags,
    );
  };

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    mkdirSync(at("shop"));
    writeFileSync(at("password"), "password");
    await skep(cluster.first, "secret", "create", "restic", at("password"));
    await skep(
      cluster.first,
      "swarm",
      "repository",
      "set",
      at("repository"),
      "--password-secret=restic",
    );
  });
  after(() => cluster?.destroy());

  it("is refused in the dry run if that is no schedule", async () => {
    assert.match(
      failed("deploy", await deploy("often", "--dry-run")),
      /"often": write it as cron does/,
    );
  });

  it("keeps its tasks when a label or the schedule changes", async () => {
    assert.equal((await deploy("@yearly")).exitCode, 0);
    await skep(cluster.first, "service", "update", "--label-add=a=b", "shop_log");
    await docker(cluster.first, "service", "update", "-d", "--label-rm=a", "shop_log");
    const { stdout } = await deploy("* * * * *", "--dry-run");
    assert.equal(stdout.match(/no task is replaced/g)?.length, 2, stdout);
    const { exitCode, stderr } = await deploy("* * * * *");
    assert.equal(exitCode, 0, stderr);
    for (const name of ["shop_db", "shop_log"])
      assert.equal((await tasksOf(cluster.first, name)).length, 1);
  });

  it("keeps a task when the two clients take turns with stack deploy", async () => {
    const args = ["-c", at("stack.yml"), "plain"];
    const write = (label: string) => {
      const db = {
        image: scriptImage.tag,
        command: "sleep 1000",
        stop_signal: "KILL",
        volumes: ["logs:/logs", "data:/data"],
        cap_add: ["KILL", "CHOWN"],
        deploy: { labels: { label } },
      };
      writeFileSync(
        at("stack.yml"),
        JSON.stringify({ version: "3.8", services: { db }, volumes: { data: {}, logs: {} } }),
      );
    };
    for (const [turn, cli] of [skep, docker, skep].entries()) {
      write(`turn ${turn}`);
      await cli(cluster.first, "stack", "deploy", ...args);
      await cluster.converged("plain_db", 1);
    }
    write("next");
    assert.match(
      (await cluster.first.skep("stack", "diff", ...args)).stdout,
      /no task is replaced/,
    );
    assert.equal((await tasksOf(cluster.first, "plain_db")).length, 1);
  });

  // Effect of compose: x-skep-backup
  it("has backups of its volumes and of its folders", async () => {
    const areSaved = async () => {
      const backups = await getJson<VolumeBackupJson[]>(cluster.first, "/swarm/backups");
      return ["shop_data", "shop_log"].every((name) =>
        backups.some(({ Volume }) => Volume === name),
      );
    };
    await until("both backups", 300_000, areSaved, 10_000);
  });
});
