import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { holdersOf, soleHolder } from "../../support/networks/floating.ts";
import { until } from "../../support/until.ts";

const ip = "10.77.0.100";
const image = { tag: "verdicts:1", cmd: ["httpd", "-f"] };

describe("what the leader makes of a partial failure", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let worker: TestDaemon;

  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const create = (flags: string) =>
    run(`service create -d --no-resolve-image --stop-signal=KILL ${flags} ${image.tag}`);
  const drop = (match: string) =>
    worker.host.exec([
      "nft",
      `table inet cut { chain in { type filter hook input priority -10; ${match} drop; }; }`,
    ]);
  const heal = () => worker.host.heal();
  const untilProblems = (want: RegExp) =>
    until(
      `the problems ${want}`,
      60_000,
      async () => {
        type Listed = { Problems: { Object: string; Text: string }[] };
        const { Problems } = await getJson<Listed>(cluster.first, "/swarm/problems");
        return want.test(
          Problems.flatMap((problem) => (problem.Object === "node" ? problem.Text : [])).join("\n"),
        );
      },
      500,
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [image], isPlain: true });
    worker = must(cluster.workers[1], "the second worker");
    await create("--name=web --mode=global -p8080:80");
    await cluster.converged("web", 3, { timeoutMs: 90_000 });
    await run("node update --label-add front=yes h3");
    await run("swarm update --route-nodes front=yes");
    await run(`swarm address add ${ip}`);
    await run("swarm update --route-nodes all");
    assert.equal(await soleHolder(ip, cluster.members), worker);
  });

  afterEach(heal);
  after(() => cluster?.destroy());

  it("leaves the floating address on a host that only the data paths reach", async () => {
    await drop("meta l4proto tcp");
    await untilProblems(/^node h3 is down: .*its host still answers.*$/);
    assert.deepEqual(
      (await holdersOf(ip, cluster.members)).map(({ host }) => host.ip),
      [worker.host.ip],
    );
    await heal();
    await untilProblems(/^$/);
  });

  it("names a node without VXLAN once, and gives it neither the address nor new tasks", async () => {
    await drop("udp dport 4789");
    await untilProblems(/^.* between node h3 and h1, h2 \(4789\/udp\).*$/);
    assert.notEqual(await soleHolder(ip, cluster.members), worker);
    await create("--name=more --replicas=3 -p8081:80");
    await cluster.converged("more", 3, { timeoutMs: 90_000 });
    assert.deepEqual(await cluster.containersOf("more", [worker]), []);
    await heal();
    await untilProblems(/^$/);
  });

  it("tells a dead daemon from a dead host", async () => {
    await worker.stop("SIGKILL");
    await untilProblems(/its host still answers, so its tasks run on/);
    await drop("udp dport 4789");
    await untilProblems(
      /its host still answers, but the data path from h\d, h\d to its tasks is broken/,
    );
    await worker.host.die();
    await untilProblems(/^node h3 is down: heartbeat failure$/);
  });
});
