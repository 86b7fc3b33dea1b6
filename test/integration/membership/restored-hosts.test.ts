import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  joinSwarm,
  nodeIdOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { dataOf, volumesOf } from "../../support/volumes/moving-service.ts";

const image = "skep-starts:1";
const script = "echo start >> /data/starts; trap exit TERM; while :; do sleep 0.2; done";
const waitMs = 120_000;

describe("a host that is restored from a snapshot", function () {
  this.timeout(400_000);
  let cluster: TestCluster;

  before(async () => {
    const images = [{ tag: image, cmd: ["sh", "-c", script] }];
    cluster = await TestCluster.create({ managers: 3, workers: 1, images });
  });
  after(() => cluster?.destroy());

  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const read = (path: string) => (existsSync(path) ? readFileSync(path, "utf8") : "");
  const startsOn = (node: TestDaemon, name: string) =>
    read(join(dataOf(node, name), "starts")).split("\n").length - 1;
  const untilStarts = (node: TestDaemon, name: string, count: number) =>
    until(`${count} starts`, waitMs, () => startsOn(node, name) >= count, 200);
  const untilOutdated = (name: string) =>
    until(
      `${name} is outdated`,
      waitMs,
      async () => {
        const [volume] = await getJson<ClusterVolumeJson[]>(
          cluster.first,
          `/swarm/volumes/${name}`,
        );
        return volume?.State === "outdated";
      },
      300,
    );

  async function withoutPower(node: TestDaemon, change: (root: string) => void): Promise<void> {
    await node.host.die();
    await node.host.boot();
    change(join(node.host.stateDir, "d"));
    await node.start();
  }

  /** Returns how often the task had started in the snapshot. */
  async function goBackInTime(node: TestDaemon, name: string): Promise<number> {
    const flags = `-q --no-resolve-image --restart-delay 100ms --constraint node.id==${await nodeIdOf(node)}`;
    await run(`service create ${flags} --name ${name} --mount src=${name},dst=/data ${image}`);
    await untilStarts(node, name, 1);
    const starts = startsOn(node, name);
    await withoutPower(node, (root) => execFileSync("cp", ["-a", root, `${root}.snapshot`]));
    await untilStarts(node, name, starts + 1); // The loss of power alone holds nothing up.
    // A node goes on to a second generation only when the leader has recorded the first.
    const seen = new Set<string>();
    await until(
      "two more generations",
      waitMs,
      () => {
        appendFileSync(join(dataOf(node, name), "rows"), "row\n");
        return seen.add(read(join(volumesOf(node), name, "generation"))).size > 2;
      },
      300,
    );
    await withoutPower(node, (root) => {
      rmSync(root, { recursive: true });
      renameSync(`${root}.snapshot`, root);
    });
    return starts;
  }

  it("starts no task on a worker's older copy until the user accepts it", async () => {
    const worker = must(cluster.daemons[3], "the worker");
    const starts = await goBackInTime(worker, "db");
    await untilOutdated("db");
    await until("a waiting task", waitMs, async () =>
      /Pending.*is older than/.test(await run("service ps --no-trunc db")),
    );
    assert.match(
      (await cluster.first.skep("status")).stdout,
      /volume db on node \S+ is older than/,
    );
    assert.equal(startsOn(worker, "db"), starts);
    await run(`volume use db ${await nodeIdOf(worker)}`);
    await untilStarts(worker, "db", starts + 1);
  });

  it("knows a manager's older copy, also when the host has joined again", async () => {
    const manager = must(cluster.daemons[2], "a manager");
    const id = await nodeIdOf(manager);
    const starts = await goBackInTime(manager, "files");
    await untilOutdated("files");
    await run(`node demote ${id}`);
    await skep(manager, "swarm", "leave", "--force");
    await until("the removal", waitMs, () => run(`node rm --force ${id}`).catch(() => ""), 500);
    await joinSwarm(manager, "worker", cluster.first);
    await untilOutdated("files");
    assert.equal(startsOn(manager, "files"), starts);
  });
});
