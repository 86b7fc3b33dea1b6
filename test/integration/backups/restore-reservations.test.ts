import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { nameOf } from "../../support/volumes/backup-cluster.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

const policy = "volume-label=skep.backup=@yearly,volume-label=skep.backup.restore-after=1m";
const databases = ["orders", "users"];

describe("two covered services of one host, while each other node has room for one", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let home: TestDaemon;
  let others: TestDaemon[];
  const run = (...args: string[]) => skep(cluster.first, ...args);
  const hostOf = async (volume: string) =>
    (await getJson<ClusterVolumeJson[]>(cluster.first, `/swarm/volumes/${volume}`))[0]?.Hostname;
  const wantedTask = async (service: string) =>
    (await tasksOf(cluster.first, service)).find(({ DesiredState }) => DesiredState !== "shutdown");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 3, images: [scriptImage] });
    home = must(cluster.workers[0], "a worker");
    others = cluster.workers.slice(1);
    await run("node", "update", "--availability=drain", nameOf(cluster.first));
    await setQuickRepository(cluster.first);
    const format = "--format={{.Description.Resources.MemoryBytes}}";
    const memoryBytes = Number(await run("node", "inspect", format, nameOf(home)));
    const create = (name: string, share: number, script: string, ...flags: string[]) =>
      run(
        ...["service", "create", "--detach", `--name=${name}`, "--stop-signal=SIGKILL", ...flags],
        `--reserve-memory=${Math.floor(memoryBytes * share)}`,
        ...[scriptImage.tag, "sh", "-c", `${script}; exec sleep 1000`],
      );
    const setOthers = (availability: string) =>
      Promise.all(
        others.map((node) => run("node", "update", `--availability=${availability}`, nameOf(node))),
      );
    await create("agent", 0.5, ":", "--mode=global", `--constraint=node.hostname!=${nameOf(home)}`);
    await cluster.converged("agent", 2);
    await setOthers("pause");
    await create("web", 0.3, ":");
    for (const name of databases) {
      const mount = `--mount=src=${name},dst=/data,${policy}`;
      await create(name, 0.3, "echo start >> /data/rows", mount);
    }
    for (const name of ["web", ...databases]) await cluster.converged(name, 1);
    await setOthers("active");
    for (const name of databases) await run("volume", "backup", name);
  });
  after(() => cluster?.destroy());

  it("come back on the nodes that the check names, ahead of a stateless replica", async () => {
    const check = await until(
      "the forecast",
      60_000,
      async () => {
        const { stdout } = await cluster.first.skep("swarm", "check", nameOf(home));
        return stdout.match(/comes back by itself/g)?.length === 2 && stdout;
      },
      2_000,
    );
    assert.match(check, /service web lacks 1 task: .*insufficient memory on 2 nodes/);
    const promised = databases.map(
      (name) => new RegExp(`volume ${name}\\b[^]*?restores it on node (\\w+)`).exec(check)?.[1],
    );
    assert.deepEqual(new Set(promised), new Set(others.map(nameOf)), check);

    await home.host.partition();
    const isWebRefused = async () =>
      /insufficient memory on 2 nodes/.test((await wantedTask("web"))?.Status.Err ?? "");
    await until("the replica is refused", 90_000, isWebRefused, 1_000);
    await cluster.first.stop();
    await cluster.first.start();

    for (const [at, name] of databases.entries()) {
      const node = must(
        others.find((other) => nameOf(other) === promised[at]),
        "the promised node",
      );
      await until("the restore", 200_000, async () => (await hostOf(name)) === promised[at], 2_000);
      const rows = join(node.host.stateDir, "d/volumes", name, "_data/rows");
      const isRunning = async () => (await wantedTask(name))?.Status.State === "running";
      await until("the task runs", 60_000, isRunning, 1_000);
      await until("its write", 10_000, async () => readFileSync(rows, "utf8") === "start\nstart\n");
    }
    assert.ok(await isWebRefused());
  });
});
