import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { managedVolumeName } from "../../../src/api/syntax/managed-volume.ts";
import type { CommandResult } from "../../../src/base/command.ts";
import { docker, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { registryArgs, serveRandomImage } from "../../support/images/image-hosts.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const lost = /data in \/data is lost with each task/;
const quick = "--update-monitor 1s --stop-grace-period 100ms";

function printed({ exitCode, stdout, stderr }: CommandResult): string {
  assert.equal(exitCode, 0, stderr);
  return stdout + stderr;
}

describe("a service whose image has a VOLUME that it does not mount", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;
  let served: string | undefined;

  before(async () => {
    const images = ["db", "late", "kept"].map((name) => ({
      tag: `${name}:1`,
      cmd: ["sleep", "1000"],
      labels: { name },
      volumes: ["/data"],
    }));
    cluster = await TestCluster.create({ managers: 1, images, daemonArgs: registryArgs });
    daemon = cluster.first;
  });
  after(async () => await cluster?.destroy());

  const bySkep = async (line: string) => printed(await daemon.skep(...line.split(" ")));
  const byDocker = async (line: string) => printed(await daemon.docker(...line.split(" ")));

  async function onlyInRegistry(name: string): Promise<string> {
    served ??= await serveRandomImage(daemon.host, 1);
    const image = served.replace("app", name);
    await skep(daemon, "tag", `${name}:1`, image);
    await skep(daemon, "push", image);
    await skep(daemon, "image", "rm", `${name}:1`, image);
    return image;
  }

  it("gets a warning with each command that gives it new tasks, until it mounts a volume", async () => {
    assert.match(await bySkep(`service create -d ${quick} --name db db:1`), lost);
    assert.match(await byDocker("service update -d --force db"), lost);
    assert.doesNotMatch(await bySkep("service update -d --label-add a=b db"), lost);
    assert.doesNotMatch(await bySkep("service update --mount-add src=kept,dst=/data db"), lost);
    assert.doesNotMatch(await bySkep("service ps db"), lost);
  });

  it("gets it from `stack deploy`", async () => {
    const file = join(daemon.host.stateDir, "compose.yaml");
    writeFileSync(file, "services: { db: { image: 'db:1' } }\n");
    assert.match(await bySkep(`stack deploy -c ${file} stack`), lost);
  });

  it("gets it when its node has pulled the image, and converges", async () => {
    const image = await onlyInRegistry("late");
    const created = await byDocker(`service create ${quick} --name late ${image}`);
    assert.match(created, /^1\/1: warning: data in \/data is lost with each task.*converged/ms);
    const errors = await docker(daemon, "service", "ps", "--no-trunc", "late");
    assert.match(errors, lost);
    const table = await skep(daemon, "service", "ps", "late");
    assert.match(table, /Running .* ago\n\nlate: warning: data in \/data is lost/);
  });

  it("keeps it with `skep deploy` of a pulled image, restores it, and copies it into a new bind mount", async () => {
    const file = `
services:
  db:
    image: ${await onlyInRegistry("kept")}
    command: [sh, -c, "trap 'echo stopped >> /data/log; exit 0' TERM; sleep 999 & wait"]
    deploy: { update_config: { monitor: 1s } }
`;
    const shop = new DeployProject(daemon, "shop", { "compose.yaml": file, password: "password" });
    const name = managedVolumeName("shop", "db", "/data");
    const stops = async () => {
      await cluster.converged("shop_db", 1, { timeoutMs: 120_000 });
      return Number(await bySkep("service exec shop_db grep -c stopped /data/log"));
    };
    const isListed = async () =>
      (await bySkep("volume ls --cluster --filter policy=follow")).includes(name);
    assert.doesNotMatch(await shop.skep("deploy"), lost);
    assert.equal(await isListed(), false);
    await shop.skep("service restart shop_db");
    await until("the volume", 120_000, isListed, 1_000);
    await shop.skep("secret create restic password");
    await shop.skep(`swarm repository set ${shop.folder}/repository --password-secret=restic`);
    await shop.skep(`volume backup ${name}`);
    await shop.skep("service exec shop_db sed -i p /data/log");
    await shop.skep(`volume restore ${name}`);
    assert.equal(await stops(), 1);
    shop.write({ "compose.yaml": `${file}    volumes: ["${daemon.host.stateDir}/bound:/data"]\n` });
    await shop.skep("deploy");
    assert.equal(await stops(), 2);
  });
});
