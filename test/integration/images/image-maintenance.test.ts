import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { NodeDiskJson } from "../../../src/api/wire/disks.ts";
import type { ImageSummaryJson } from "../../../src/api/wire/image.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, serviceOf, skep, tasksOf } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { call, formSwarm, waitTimeoutMs } from "../../support/cluster/troubled-nodes.ts";
import { limitRate } from "../../support/images/image-hosts.ts";
import { buildSmallImage, buildTestImage } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const imageBytes = 4e6;

describe("the images of a service that is deployed again and again", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  /** A worker that keeps nothing for long, and one with a small disk. */
  let hasty: TestDaemon;
  let small: TestDaemon;
  /** The id of each version of app:1. */
  const versions: string[] = [];

  const rootOf = ({ host }: TestDaemon) => join(host.stateDir, "d");
  const imagesOn = (daemon: TestDaemon) => getJson<ImageSummaryJson[]>(daemon, "/images/json");
  const versionsOn = async (daemon: TestDaemon) =>
    (await imagesOn(daemon))
      .map(({ Id }) => versions.indexOf(Id))
      .filter((at) => at >= 0)
      .sort((a, b) => (a < b ? -1 : Number(a > b)))
      .join();
  const untilVersions = (daemon: TestDaemon, want: string) =>
    until(`the versions ${want}`, waitTimeoutMs, async () => (await versionsOn(daemon)) === want);
  const runningVersions = async () =>
    (await tasksOf(manager, "app"))
      .filter(({ Status }) => Status.State === "running")
      .map(({ Spec }) => versions.indexOf(Spec.ContainerSpec?.Image?.split("@")[1] ?? ""))
      .sort((a, b) => (a < b ? -1 : Number(a > b)))
      .join();
  const untilRunning = (want: string) =>
    until(
      `tasks of the versions ${want}`,
      waitTimeoutMs,
      async () => (await runningVersions()) === want,
    );

  /** Makes the next version on the manager, and returns a spec with it. */
  async function nextSpec(UpdateConfig: object) {
    const upper = [{ name: "data", content: randomBytes(imageBytes) }];
    await call(
      manager,
      "POST",
      "/images/load",
      await buildTestImage({ tag: "app:1", cmd: ["sleep", "900"], upper }),
    );
    versions.push((await getJson<{ Id: string }>(manager, "/images/app:1/json")).Id);
    const ContainerSpec = { Image: `app:1@${versions.at(-1)}`, StopSignal: "SIGKILL" };
    const Placement = { Constraints: ["node.role==worker"] };
    return {
      Name: "app",
      Mode: { Global: {} },
      UpdateConfig,
      TaskTemplate: { ContainerSpec, Placement },
    };
  }

  async function update(config: object = { Parallelism: 0, Monitor: 1e8 }): Promise<void> {
    const spec = await nextSpec(config);
    const { Version } = await serviceOf(manager, "app");
    await call(manager, "POST", `/services/app/update?version=${Version.Index}`, spec);
  }

  before(async () => {
    network = await createHosts(3);
    const hostAt = (index: number) => must(network.hosts[index], "a host");
    manager = new TestDaemon(hostAt(0), "skepd", ["--gc-min-free=0"]);
    hasty = new TestDaemon(hostAt(1), "skepd", ["--gc-age=1s"]);
    small = new TestDaemon(hostAt(2));
    execFileSync("mount", [
      "-t",
      "tmpfs",
      "-o",
      "size=100m,X-mount.mkdir",
      "small",
      join(rootOf(small), "image"),
    ]);
    await Promise.all([manager, hasty, small].map((daemon) => daemon.start()));
    await formSwarm(manager, hasty, small);
    await skep(manager, "swarm", "update", "--task-history-limit", "0");
  });
  after(() => network?.destroy());

  it("shows bytes and time left while tasks wait for their image", async () => {
    const spec = await nextSpec({});
    await limitRate(manager.host, 3);
    await call(manager, "POST", "/services/create", spec);
    const note = /ulling [\d.]+[kM]B\/4(\.\d+)?MB, \d+s left/;
    await until("the note", waitTimeoutMs, async () =>
      (await tasksOf(manager, "app")).some(({ Status }) => note.test(Status.Err ?? "")),
    );
    const waiting = skep(manager, "service", "update", "--update-monitor=100ms", "app");
    assert.match(await skep(manager, "service", "ps", "app"), note);
    assert.match(await waiting, note);
    await limitRate(manager.host, 1000);
    assert.deepEqual(
      (await tasksOf(manager, "app")).map(({ Status }) => Status.Err),
      [undefined, undefined],
    );
  });

  it("fetches the new image on a node whose turn has not come", async () => {
    await update({ Parallelism: 1, Delay: 3600e9 });
    await untilRunning("0,1");
    for (const worker of [hasty, small]) await untilVersions(worker, "0,1");
    assert.equal(await runningVersions(), "0,1");
  });

  // Effect of dockerd: gc-age
  it("removes old versions by their age, but not those of the service and its rollback", async () => {
    await update();
    await untilRunning("2,2");
    await update();
    await untilRunning("3,3");
    await untilVersions(hasty, "2,3");
    assert.equal(await versionsOn(small), "0,1,2,3");
    assert.ok(
      (await imagesOn(hasty)).some(({ RepoTags }) => RepoTags.includes("skep-test:latest")),
    );
  });

  it("shows for all nodes what du finds on their disks", async () => {
    const nodes = await getJson<NodeDiskJson[]>(manager, "/system/disks");
    for (const [at, daemon] of [manager, hasty, small].entries()) {
      const { Images, Containers } = must(nodes[at], "a report");
      const found = Number.parseInt(
        String(execFileSync("du", ["-sB1", join(rootOf(daemon), "image")])),
        10,
      );
      assert.ok(Math.abs(Images.Size - found) < 100_000, `${Images.Size} of ${found}`);
      assert.equal(
        (await getJson<{ LayersSize: number }>(daemon, "/system/df")).LayersSize,
        Images.Size,
      );
      assert.equal(Math.round(Images.Reclaimable / imageBytes), daemon === hasty ? 0 : 2);
      assert.equal(Containers.Size > 0, daemon !== manager);
    }
    assert.match(
      await skep(manager, "system", "df", "-v"),
      /^total +[\d.]+MB \(13\) .* container +app\./ms,
    );
  });

  it("removes old versions from a disk that is completely full", async () => {
    const filler = join(rootOf(small), "image/filler");
    assert.match(String(spawnSync("cp", ["/dev/zero", filler]).stderr), /No space left/);
    await untilVersions(small, "2,3");
    rmSync(filler);
  });

  it("prunes all nodes, and takes what people made only when it is told to", async () => {
    assert.match(await skep(manager, "system", "prune"), /^Total reclaimed space: 8\.\d+MB$/m);
    assert.equal(await versionsOn(manager), "2,3");
    await call(hasty, "POST", "/images/load", await buildSmallImage("mine:1"));
    assert.doesNotMatch(await skep(hasty, "image", "prune"), /mine:1/);
    assert.match(await skep(hasty, "image", "prune", "--all"), /^Untagged: mine:1$/m);
    assert.match(
      (await manager.skep("system", "prune", "--all")).stderr,
      /confirm it with --force/,
    );
    await skep(manager, "system", "prune", "--all", "--force");
    for (const daemon of [manager, small]) assert.equal((await imagesOn(daemon)).length, 2);
    await skep(manager, "service", "rollback", "--detach", "app");
    await untilRunning("2,2");
  });

  // Effect of dockerd: gc-min-free
  it("removes old versions earlier on a node that wants more free space", async () => {
    await update();
    await untilRunning("4,4");
    assert.equal(await versionsOn(small), "2,3,4");
    await small.stop();
    small = new TestDaemon(small.host, "skepd", ["--gc-min-free=99MB"]);
    await small.start();
    await untilVersions(small, "2,4");
  });
});
