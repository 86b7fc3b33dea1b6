import assert from "node:assert/strict";
import { cpSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { lookUpOnce, withLookups } from "../../support/networks/lookup-load.ts";
import { application, database } from "../../support/networks/lookup-site.ts";
import { withNameServer } from "../../support/networks/name-server.ts";
import { resolverProcesses } from "../../support/networks/resolver-processes.ts";
import { runSleeper } from "../../support/networks/run-sleeper.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;

describe("names without a daemon, in a cluster that began with 0.6.0", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  /** The containers that ask. */
  let pids: number[];

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      build: await releasedBuild("0.6.0"),
      daemonArgs: ["--dns=127.0.0.1"],
    });
    worker = must(cluster.workers[0], "the worker");
    await skep(cluster.first, "network", "create", "--driver=overlay", "--attachable", "back");
    await create("db", database, "--constraint=node.role==manager");
    await create("app", application, "--mode=global", "--publish=8080:80");
    pids = (await cluster.containersOf("app")).map(({ pid }) => pid);
  });

  after(() => cluster?.destroy());

  it("answers the queries that have waited during the upgrade", async () => {
    await withLookups({ pids, names: ["db"], timeoutMs: waitMs }, () => upgradeStopped(cluster));
    await create("ready", database);
    pids.push(await runSleeper(worker, "standalone", "back"));
  });

  it("loses nothing while each daemon is frozen, and killed", () =>
    underLoad(async () => {
      for (const daemon of cluster.members) {
        daemon.signal("SIGSTOP");
        await pause(20_000);
        await daemon.stop("SIGKILL");
        await daemon.start();
      }
    }));

  it("loses nothing while each daemon is stopped for a minute", () =>
    underLoad(async () => {
      for (const daemon of cluster.members) {
        await daemon.stop();
        await pause(60_000);
        await daemon.start();
        await pause(5_000);
      }
    }));

  it("loses nothing while the next upgrade replaces the resolvers", async () => {
    const next = join(worker.host.stateDir, "next");
    for (const name of ["bin", "dist/skep", "package.json"])
      cpSync(join(projectRoot, name), join(next, name), {
        recursive: true,
        verbatimSymlinks: true,
      });
    symlinkSync(join(projectRoot, "src"), join(next, "src"));
    const before = processes();
    await underLoad(async () => {
      await restartAll(next);
      await until(
        "new resolvers",
        waitMs,
        async () => !processes().some((pid) => before.includes(pid)),
        500,
      );
    });
    assert.equal(processes().length, 4);
  });

  it(`resolves all names after a return to ${previousRelease}, and after another upgrade`, async () => {
    await restartAll(await releasedBuild(previousRelease));
    await create("later", database, "--mode=global");
    for (const pid of pids)
      for (const name of ["db", "later"]) await until(name, waitMs, () => lookUpOnce(pid, name));
    await restartAll(projectRoot);
    await create("latest", database, "--mode=global");
    await worker.stop();
    for (const pid of pids)
      for (const name of ["db", "later", "latest"]) assert.ok(await lookUpOnce(pid, name), name);
    await worker.start();
  });

  it("has no resolver after the nodes have left", async () => {
    await worker.api("DELETE", "/containers/standalone?force=1");
    for (const daemon of cluster.members.toReversed())
      await skep(daemon, "swarm", "leave", "--force");
    await until("no resolver", waitMs, async () => processes().length === 0, 500);
  });

  function processes(): number[] {
    return cluster.members.flatMap((daemon) => resolverProcesses(daemon).all);
  }

  async function restartAll(build: string): Promise<void> {
    for (const daemon of cluster.members) await daemon.restartAs(build);
    await cluster.leader();
  }

  async function create(name: string, script: string, ...flags: string[]): Promise<void> {
    const common = [
      "-d",
      `--name=${name}`,
      "--network=back",
      "--stop-signal=SIGKILL",
      "--no-resolve-image",
    ];
    await skep(
      cluster.first,
      "service",
      "create",
      ...common,
      ...flags,
      scriptImage.tag,
      "sh",
      "-c",
      script,
    );
    await cluster.converged(name, flags.includes("--mode=global") ? 2 : 1, { timeoutMs: waitMs });
  }

  // The outside servers answer slowly, so forwarded queries and TCP connections are always in flight.
  async function underLoad(action: () => Promise<void>): Promise<void> {
    const serverOf = ({ host }: TestDaemon) => ({
      namespace: `/run/netns/${host.name}`,
      listen: "127.0.0.1",
      answer: "192.0.2.1",
      delayMs: 500,
    });
    const urls = cluster.members.map(({ host }) => `http://${host.ip}:8080/cgi-bin/ask`);
    const load = startRequestLoad(`/run/netns/${cluster.first.host.name}`, urls.join(" "), 5);
    await withNameServer(serverOf(cluster.first), () =>
      withNameServer(serverOf(worker), () =>
        withLookups({ pids, names: ["db", "n*.test"] }, action),
      ),
    ).finally(() => load.stop());
    const result = await load.stop();
    assertAllAnswered(result);
    assert.deepEqual(Object.keys(result.bodies), ["rows"]);
  }
});
