import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { hasLoopDevices, TestDisk } from "../../support/disks/test-disk.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

// The pages are written after the ignored file, and leave time for the cut.
const pages = Array.from({ length: 1_000 }, (_, at) => [`site/page${at}.html`, `page ${at}`]);
const site: Record<string, string> = {
  "site/config.ini": "password",
  ...Object.fromEntries(pages),
};
const project = {
  ".gitignore": "config.ini",
  "compose.yaml":
    "services: { web: { image: skep-test, command: sleep 9999, volumes: [./site:/site] } }",
};

describe(`a power cut while a deploy writes files into a volume${hasLoopDevices ? "" : " (skipped: no loop devices)"}`, function () {
  this.timeout(400_000);
  let network: TestNetwork | undefined;
  after(() => network?.destroy());

  it("leaves none of them empty", async function () {
    if (!hasLoopDevices) this.skip();
    network = await createHosts(1);
    const daemon = new TestDaemon(must(network.hosts[0], "a host"));
    const disk = await TestDisk.create(daemon, "xfs");
    const image = join(daemon.host.stateDir, "image.tar");
    writeFileSync(image, await buildTestImage({}));
    await skep(daemon, "image", "load", "-i", image);
    await skep(daemon, "swarm", "init", "--advertise-addr", daemon.host.ip);
    const shop = new DeployProject(daemon, "shop", { ...project, ...site });
    await runCommand("git", ["init", "-q"], { cwd: shop.folder });
    const inVolume = (name: string) => disk.path(`volumes/shop_site/_data/${name}`);

    await shop.skep("deploy --detach --resolve-image never");
    await until("the first file", 120_000, () => existsSync(inVolume("config.ini")), 1);
    disk.cutPower("data");
    await disk.boot();

    const runs = async () =>
      (await shop.tasks().catch(() => [])).some(({ Status }) => Status.State === "running");
    await until("a running task", 180_000, runs, 500);
    const found = readdirSync(inVolume(""))
      .filter((name) => name !== ".skep-files")
      .map((name) => [`site/${name}`, readFileSync(inVolume(name), "utf8")]);
    assert.deepEqual(Object.fromEntries(found), site);
  });
});
