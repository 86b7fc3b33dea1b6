import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { stackLabel } from "../../../src/api/syntax/stack-label.ts";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import {
  docker,
  failed,
  getJson,
  nodeIdOf,
  nodesOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

/** Notes its start, and its end after a slow shutdown. */
const program =
  "trap 'sleep 4; echo end >> /data/log; exit' TERM; echo start >> /data/log; while :; do sleep 0.2; done";

describe("a node that has the volume of a service", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  let data: string;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{ tag: "writer:1" }] });
    worker = must(cluster.workers[0], "the worker");
    await skep(
      cluster.first,
      ...["service", "create", "--name", "db", "--constraint", "node.role==worker"],
      ...["--restart-delay", "1s", "--stop-grace-period", "60s", "--mount", "src=data,dst=/data"],
      ...["writer:1", "sh", "-c", program],
    );
    data = (await getJson<{ Mountpoint: string }>(worker, "/volumes/data")).Mountpoint;
    await untilLog("start");
  });
  after(async () => await cluster?.destroy());

  const scale = (replicas: number) =>
    skep(cluster.first, "service", "scale", "-d", `db=${replicas}`);
  const log = (): string[] => readFileSync(join(data, "log"), "utf8").trim().split("\n");

  async function untilLog(want: string): Promise<void> {
    const lines = want.split(" ");
    await until(want, 90_000, () => existsSync(join(data, "log")) && log().length >= lines.length);
    assert.deepEqual(log(), lines);
  }

  it("causes no write to the store while nothing happens", async () => {
    const id = await nodeIdOf(worker);
    const version = async () =>
      (await nodesOf(cluster.first)).find(({ ID }) => ID === id)?.Version.Index;
    await until("three looks at the volumes without a write", 60_000, async () => {
      const before = await version();
      await sleep(6_500);
      return before === (await version());
    });
  });

  it("starts no task before the last one has ended", async () => {
    await scale(0);
    await scale(1);
    await untilLog("start end start");
  });

  it("keeps it from rm and prune, also after a restart without a manager", async () => {
    await scale(0);
    await until("no container", 90_000, async () => (await docker(worker, "ps", "-aq")) === "");
    await cluster.first.stop("SIGKILL");
    await worker.stop("SIGKILL");
    await worker.start();
    const refusal = failed("rm", await worker.docker("volume", "rm", "-f", "data"));
    assert.match(refusal, /it has the data of service db/);
    assert.equal((await worker.api("POST", '/volumes/prune?filters={"all":["1"]}')).status, 200);
    await cluster.first.start();
    assert.equal(log().length, 4);
  });

  it("runs no task while the data is away, and goes on when it is back", async () => {
    renameSync(data, `${data}.away`);
    await until("a scaled service", 90_000, () => scale(1).catch(() => undefined));
    await until("a task that says why it does not run", 90_000, async () =>
      (await tasksOf(cluster.first, "db")).some(({ Status }) =>
        /volume data/.test(Status.Err ?? ""),
      ),
    );
    assert.equal(existsSync(data), false);
    renameSync(`${data}.away`, data);
    await untilLog("start end start end start");
  });

  it("begins without the data by the command that the refusal names", async () => {
    await scale(0);
    const node = worker.host.name.replace(/^.*-/, "");
    const said = await skep(cluster.first, "volume", "use", "data", node, "--empty");
    assert.match(said, new RegExp(`volume use data ${node} --copy \\w+\` returns to it`));
    await scale(1);
    await untilLog("start");
  });

  it("lets the user remove it after the node has left the swarm", async () => {
    await skep(worker, "swarm", "leave");
    await docker(worker, "volume", "rm", "data");
    assert.equal(existsSync(data), false);
  });
});

describe("a manager that has the volume of a service", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{ tag: "writer:1" }] });
  });
  after(async () => await cluster?.destroy());

  it("sets the data aside for a forced removal at scale 0, and can bring it back", async () => {
    const { first } = cluster;
    const scale = (replicas: number) => skep(first, "service", "scale", `db=${replicas}`);
    const starts = async () =>
      (await skep(first, "service", "exec", "db", "cat", "/data/log")).trim().split("\n").length;
    const stop = async () => {
      await scale(0);
      await until("no container", 90_000, async () => (await docker(first, "ps", "-aq")) === "");
    };
    await skep(
      first,
      ...["service", "create", "--name", "db", "--stop-signal", "KILL", "--update-monitor", "1s"],
      ...["--mount", "src=data,dst=/data", "writer:1", "sh", "-c", program],
    );
    assert.match(failed("rm", await first.docker("volume", "rm", "-f", "data")), /in use/);
    await stop();
    assert.match(failed("rm", await first.docker("volume", "rm", "data")), /data of service db/);
    await scale(1);
    assert.equal(await starts(), 2);

    await stop();
    const { stderr } = await first.skep("volume", "rm", "-f", "data");
    const { Mountpoint } = await getJson<{ Mountpoint: string }>(first, "/volumes/data");
    assert.equal(existsSync(join(Mountpoint, "log")), false);
    await docker(first, "volume", "rm", "-f", "data");
    assert.equal(await staleCopies("data"), 1, "a repeated removal changes nothing");
    await scale(1);
    assert.equal(await starts(), 1);

    await stop();
    const [, advice = ""] = /`skep (.*)` brings its data back/.exec(stderr) ?? [];
    await skep(first, ...advice.split(" "));
    await scale(1);
    assert.equal(await starts(), 3);
  });

  it("does the same for a stopped stack, whose containers are still there", async () => {
    const { first } = cluster;
    await skep(
      first,
      ...["service", "create", "--name", "shop_db", "--label", `${stackLabel}=shop`],
      ...["--stop-signal", "KILL", "--update-monitor", "1s", "--mount", "src=rows,dst=/data"],
      ...["writer:1", "sh", "-c", program],
    );
    await skep(first, "stack", "stop", "shop");
    await docker(first, "volume", "rm", "-f", "rows");
    assert.equal(await staleCopies("rows"), 1);
    await skep(first, "stack", "start", "shop");
    assert.equal(await skep(first, "service", "exec", "shop_db", "cat", "/data/log"), "start\n");
  });

  async function staleCopies(name: string): Promise<number | undefined> {
    const [volume] = await getJson<ClusterVolumeJson[]>(cluster.first, `/swarm/volumes/${name}`);
    return volume?.StaleCopies.length;
  }
});
