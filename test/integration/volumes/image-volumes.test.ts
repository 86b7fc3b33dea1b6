import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { CommandResult } from "../../../src/base/command.ts";
import { docker, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { registryArgs, serveRandomImage } from "../../support/images/image-hosts.ts";

const lost = /data in \/data is lost with each task/;
const quick = "--update-monitor 1s --stop-grace-period 100ms";

function printed({ exitCode, stdout, stderr }: CommandResult): string {
  assert.equal(exitCode, 0, stderr);
  return stdout + stderr;
}

describe("a service whose image has a VOLUME that it does not mount", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    const images = ["db", "late"].map((name) => ({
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
    const image = (await serveRandomImage(daemon.host, 1)).replace("app", "late");
    await skep(daemon, "tag", "late:1", image);
    await skep(daemon, "push", image);
    await skep(daemon, "image", "rm", "late:1", image);
    const created = await byDocker(`service create ${quick} --name late ${image}`);
    assert.match(created, /^1\/1: warning: data in \/data is lost with each task.*converged/ms);
    const errors = await docker(daemon, "service", "ps", "--no-trunc", "late");
    assert.match(errors, lost);
    const table = await skep(daemon, "service", "ps", "late");
    assert.match(table, /Running .* ago\n\nlate: warning: data in \/data is lost/);
  });
});
