import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { docker, failed, getJson, skep } from "../../support/cluster/test-cluster.ts";
import { binaries, projectRoot, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const hasDockerd = spawnSync("dockerd", ["--version"]).status === 0;
const title = hasDockerd ? "" : " (skipped: no dockerd on this machine)";

describe(`a daemon beside a Docker Engine on the same host${title}`, function () {
  this.timeout(240_000);
  let network: TestNetwork;
  let images = "";

  before(async function () {
    if (!hasDockerd) this.skip();
    network = await createHosts(3);
    images = join(must(network.hosts[0], "a host").stateDir, "web.tar");
    writeFileSync(images, await buildTestImage(webImage("one")));
  });
  after(() => network?.destroy());

  /** Starts both daemons on one host. */
  async function daemonsOn(index: number): Promise<{ ours: TestDaemon; theirs: TestDaemon }> {
    const host = must(network.hosts[index], "a host");
    const stateDir = join(host.stateDir, "k");
    mkdirSync(stateDir, { recursive: true });
    const ours = new TestDaemon(host);
    const theirs = new TestDaemon({ ...host, stateDir }, "dockerd");
    for (const daemon of [ours, theirs]) {
      await daemon.start();
      await docker(daemon, "load", "-i", images);
    }
    return { ours, theirs };
  }

  /** Creates a swarm on another port than the first one. */
  async function initSecond(daemon: TestDaemon): Promise<void> {
    const flags = ["--listen-addr", "0.0.0.0:2378", "--advertise-addr", `${daemon.host.ip}:2378`];
    await docker(daemon, "swarm", "init", ...flags);
  }

  async function runsOverlayTask(daemon: TestDaemon): Promise<void> {
    await docker(daemon, "network", "create", "-d", "overlay", "back");
    const flags = "-d --no-resolve-image --network back -p 8080 --name web".split(" ");
    await docker(daemon, "service", "create", ...flags, "skep-web:one");
    let last = "";
    await until(`an overlay task of ${daemon.kind}`, 60_000, async () => {
      const tasks = await getJson<{ Status: { State: string; Err?: string } }[]>(daemon, "/tasks");
      last = JSON.stringify(tasks.map(({ Status }) => Status.Err ?? Status.State));
      return tasks.some(({ Status }) => Status.State === "running");
    }).catch((error: unknown) => {
      throw new Error(`${String(error)}: ${last}`);
    });
  }

  it("runs its tasks if Docker's swarm was there first, and names the program that uses a port", async () => {
    const { ours, theirs } = await daemonsOn(0);
    await docker(theirs, "swarm", "init", "--advertise-addr", theirs.host.ip);
    await runsOverlayTask(theirs);
    const refused = await ours.skep("swarm", "init");
    assert.match(
      refused.stderr,
      /port 2377\/tcp .* held by dockerd \(process \d+\).*--listen-addr/,
    );
    await skep(ours, "swarm", "init", "--listen-addr", "0.0.0.0:2378");
    await runsOverlayTask(ours);
  });

  it("refuses Docker's folders, and deletes nothing there if an earlier version has taken them", async () => {
    const host = must(network.hosts[2], "a host");
    const at = (path: string) => join(host.stateDir, path);
    const theirs = new TestDaemon(host, "dockerd");
    await theirs.start();
    await docker(theirs, "swarm", "init", "--advertise-addr", host.ip);
    await docker(theirs, "volume", "create", "rows");
    writeFileSync(at("d/volumes/rows/_data/count"), "42");
    const swarmId = () => docker(theirs, "info", "--format", "{{.Swarm.Cluster.ID}}");
    const id = await swarmId();
    await theirs.stop();

    const ours = new TestDaemon(host, "skepd", ["--exec-root", at("own")]);
    await assert.rejects(ours.start(), /ended/);
    assert.match(readFileSync(ours.logFile, "utf8"), /skepd: the data-root \S+ is Docker's/);
    assert.ok(!existsSync(at("d/ip-reach")));
    const validate = ["--validate", "--data-root", at("new"), "--exec-root", at("x")];
    assert.match(
      failed("skepd", await tryCommand(binaries.skepd, validate)),
      /exec-root \S+ is Docker's/,
    );

    await ours.restartAs(await releasedBuild("0.3.0"));
    await ours.restartAs(projectRoot);
    assert.doesNotMatch(await skep(ours, "info"), /leave --force/);
    assert.match(failed("leave", await ours.skep("swarm", "leave", "--force")), /Docker's swarm/);
    failed("init", await ours.skep("swarm", "init", "--force-new-cluster"));
    assert.match(
      failed("create", await ours.docker("volume", "create", "rows")),
      /volume of Docker/,
    );
    await docker(ours, "volume", "rm", "--force", "rows");
    await docker(ours, "system", "prune", "--force", "--all", "--volumes");
    await ours.stop();

    await theirs.start();
    await until("Docker's swarm", 60_000, async () => (await swarmId().catch(() => "")) === id);
    assert.equal(readFileSync(at("d/volumes/rows/_data/count"), "utf8"), "42");
    await theirs.stop();
  });

  it("does not disturb Docker's tasks if Docker's swarm comes second", async () => {
    const { ours, theirs } = await daemonsOn(1);
    await skep(ours, "swarm", "init");
    await runsOverlayTask(ours);
    await initSecond(theirs);
    await runsOverlayTask(theirs);
  });
});
