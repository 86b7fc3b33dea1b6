import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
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

  // Effect of compose: x-skep-backup
  it("has backups of its volumes and of its folders", async () => {
    const { exitCode, stderr } = await deploy("* * * * *");
    assert.equal(exitCode, 0, stderr);
    const areSaved = async () => {
      const backups = await getJson<VolumeBackupJson[]>(cluster.first, "/swarm/backups");
      return ["shop_data", "shop_log"].every((name) =>
        backups.some(({ Volume }) => Volume === name),
      );
    };
    await until("both backups", 300_000, areSaved, 10_000);
  });
});
