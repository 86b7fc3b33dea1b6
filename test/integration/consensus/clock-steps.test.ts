import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { TLSSocket } from "node:tls";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  pidsOf,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { fakeTime } from "../../support/raft/consensus-faults.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const dayMs = 86_400_000;
/** Several times the minute after which a step is noticed, for a busy machine. */
const waitMs = 240_000;

const isNow = (time: string) => Math.abs(Date.parse(time) - Date.now()) < 3_600_000;
const run = (daemon: TestDaemon, line: string) => skep(daemon, ...line.split(" "));

/** Creates a cluster in which each daemon has its own wall clock, which TLS uses too. */
async function clusterWithClocks(managers: number, more: { build?: string } = {}) {
  const setters = new Map<TestDaemon, (offset: string) => void>();
  const prepare = async (daemon: TestDaemon): Promise<void> => {
    mkdirSync(daemon.host.stateDir, { recursive: true });
    const { variables, set } = fakeTime(daemon.host, "+0d");
    daemon.prefix = ["env", ...variables];
    setters.set(daemon, set);
  };
  const cluster = await TestCluster.create({ managers, images: [webImage("1")], prepare, ...more });
  const setClock = (daemon: TestDaemon, days: number) =>
    must(setters.get(daemon), "the daemon's clock")(`+${days}d`);
  return { cluster, setClock };
}

async function untilClockProblems(daemon: TestDaemon, want: string[]): Promise<void> {
  await until(`the problems [${want}]`, waitMs, async () => {
    const found = await getJson<ProblemsJson>(daemon, "/swarm/problems").catch(() => undefined);
    const kinds = found?.Problems.map(({ Kind }) => Kind).filter((kind) => /clock/.test(kind));
    return kinds?.sort().join() === want.join();
  });
}

describe("a single node whose clock is stepped", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let setClock: (daemon: TestDaemon, days: number) => void;

  before(async () => {
    ({ cluster, setClock } = await clusterWithClocks(1));
  });
  after(() => cluster?.destroy());

  it("serves a valid site certificate after 100 days forward, and after the step back", async () => {
    const node = cluster.first;
    const client = new SiteClient(await cluster.network.addHost(), node);
    await run(node, "service create -d --name web --route web.test:80 skep-web:1");
    await client.until("https://web.test/");
    const isValidIn = async (days: number): Promise<boolean> => {
      const socket = client.connect("https://web.test/");
      assert.ok(socket instanceof TLSSocket);
      try {
        await once(socket, "secureConnect");
        const { valid_from: from, valid_to: to } = socket.getPeerCertificate();
        const nowMs = Date.now() + days * dayMs;
        return Date.parse(from) <= nowMs && nowMs < Date.parse(to);
      } finally {
        socket.destroy();
      }
    };
    for (const days of [100, 0]) {
      assert.equal(await isValidIn(days), false);
      setClock(node, days);
      await until(`a certificate for day ${days}`, waitMs, () =>
        isValidIn(days).catch(() => false),
      );
    }
    await untilClockProblems(node, ["swarm-clock"]);
    await run(node, "swarm reset-clock");
    await untilClockProblems(node, []);
    await client.until("https://web.test/");
  });
});

// Each case continues with what the one before has left.
describe("three managers whose leader's clock was 400 days ahead", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let setClock: (daemon: TestDaemon, days: number) => void;
  let leader: TestDaemon;
  let follower: TestDaemon;

  before(async () => {
    ({ cluster, setClock } = await clusterWithClocks(3));
    await cluster.heartbeatEvery("20s");
    leader = await cluster.leader();
    follower = cluster.otherManager(leader);
    await run(leader, "service create --name web --replicas 3 skep-web:1");
  });
  after(() => cluster?.destroy());

  it("refuses the reset while that clock is wrong", async () => {
    setClock(leader, 400);
    await untilClockProblems(follower, ["node-clock", "swarm-clock"]);
    const job = "--name tick --mode replicated-job --entrypoint true";
    await skep(
      leader,
      ...`service create -d ${job} --schedule`.split(" "),
      "* * * * *",
      "skep-web:1",
    );
    const { exitCode, stderr } = await follower.skep("swarm", "reset-clock");
    assert.equal(exitCode, 1);
    assert.match(stderr, /the clock of manager h\d is ahead of the others/);
  });

  it("shows the problem and the plan once that clock is right", async () => {
    setClock(leader, 0);
    await untilClockProblems(follower, ["swarm-clock"]);
    const { stdout } = await follower.skep("status");
    assert.match(stdout, /clock is 13 months ahead[\s\S]*skep swarm reset-clock/);
    assert.match(await run(follower, "swarm reset-clock --dry-run"), /13 months ahead/);
    assert.ok(!isNow((await serviceOf(follower, "tick")).CreatedAt));
  });

  it("resets the swarm's clock, keeps the containers, and runs the job on schedule", async () => {
    const containers = pidsOf(await cluster.containersOf("web"));
    assert.match(await run(follower, "swarm reset-clock"), /was reset/);
    await untilClockProblems(follower, []);
    assert.ok(isNow((await serviceOf(follower, "tick")).CreatedAt));
    const earlier = (await tasksOf(follower, "tick")).map(({ ID }) => ID);
    await until("a new run", waitMs, async () =>
      (await tasksOf(follower, "tick")).some(
        ({ ID, CreatedAt, Status }) =>
          !earlier.includes(ID) && isNow(CreatedAt) && Status.State === "complete",
      ),
    );
    assert.deepEqual(pidsOf(await cluster.containersOf("web")), containers);
    assert.match(await run(follower, "timeline"), /clock was set back/);
  });

  it("keeps the right time after all managers have replayed their logs", async () => {
    await Promise.all(cluster.managers.map((daemon) => daemon.stop()));
    await Promise.all(cluster.managers.map((daemon) => daemon.start()));
    await untilClockProblems(follower, []);
    await run(follower, "service update -d --label-add after=restart web");
    assert.ok(isNow((await serviceOf(follower, "web")).UpdatedAt));
    assert.match(await run(follower, "swarm reset-clock"), /nothing to reset/);
  });
});

describe("two managers whose clock was 40 days ahead under 0.7.0", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let setClock: (daemon: TestDaemon, days: number) => void;

  before(async () => {
    ({ cluster, setClock } = await clusterWithClocks(2, { build: await releasedBuild("0.7.0") }));
  });
  after(() => cluster?.destroy());

  it("can reset it after the upgrade", async () => {
    const [first, second] = [cluster.first, cluster.otherManager(cluster.first)];
    setClock(first, 40);
    await until("a change with a wrong date", waitMs, async () => {
      await run(first, "network create -d overlay probe");
      const { Created } = await getJson<{ Created: string }>(first, "/networks/probe");
      if (isNow(Created)) await run(first, "network rm probe");
      return !isNow(Created);
    });
    setClock(first, 0);
    await upgradeStopped(cluster);
    const isReset = async () => /was reset/.test((await first.skep("swarm", "reset-clock")).stdout);
    await until("the reset", waitMs, isReset);
    assert.ok(isNow((await getJson<{ Created: string }>(second, "/networks/probe")).Created));
  });
});
