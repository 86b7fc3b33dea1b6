import assert from "node:assert/strict";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { resolverProcesses } from "../../support/networks/resolver-processes.ts";
import { changeVersion, upgradeStopped } from "../../support/released/change-version.ts";
import { leasesOf } from "../../support/released/released-archive.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { VisitedSite } from "../../support/released/visited-site.ts";
import { until } from "../../support/until.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

const waitMs = 120_000;

/**
 * Between them, the two orders put each version of a leader over followers and a worker of the other. Each case
 * continues with the cluster that the previous one left.
 */
export function describeUpgradeUnderRequests(leaderTurn: "first" | "last"): void {
  describe(`a cluster of ${previousRelease} that began with 0.4.0, with the leader ${leaderTurn}`, function () {
    this.timeout(900_000);
    let cluster: TestCluster;
    let site: VisitedSite;
    let previous: string;
    let jobCount = 0;
    const run = (line: string) => skep(cluster.first, ...line.split(" "));
    const worker = () => must(cluster.workers[0], "the worker");

    before(async () => {
      const build = await releasedBuild("0.4.0");
      previous = await releasedBuild(previousRelease);
      const images = [scriptImage];
      cluster = await TestCluster.create({ managers: 3, workers: 1, images, build });
      await cluster.heartbeatEvery("60s");
      site = new VisitedSite(cluster, await cluster.network.addHost());
      await site.deploy(build);
      await addNote("0.4.0");
      const editor = await containerOf("site_editor");

      await upgradeStopped(cluster, previous);
      await cluster.heartbeatEvery("5s");
      await setQuickRepository(cluster.first);
      site.coverDatabase();
      await site.deploy(previous);
      await untilLeaseIsRenewed();
      await run("volume backup site_rows");
      await addNote("previous");
      await site.untilServed();
      assert.deepEqual(await containerOf("site_editor"), editor);
      assert.match(await run("network inspect --format {{.Options}} site_default"), /encrypted/);
    });
    after(async () => await cluster?.destroy());

    it("upgrades without a failed request, a failed lookup or a restarted task", () =>
      undisturbed(async () => {
        const oldResolvers = resolvers();
        await (leaderTurn === "first" ? upgradeLeaderFirst() : upgradeLeaderLast());
        const areReplaced = () => !resolvers().some((pid) => oldResolvers.includes(pid));
        await until("the new resolvers", waitMs, areReplaced, 500);
      }));

    it("restarts nothing in a backup, nor in an unchanged deploy by either client", () =>
      undisturbed(async () => {
        await run("volume backup site_rows");
        for (const client of [projectRoot, previous, projectRoot])
          assert.match(await site.deploy(client), /^No changes/m);
      }));

    it("keeps the writes to a project file when it replaces the task of 0.4.0", async () => {
      const editor = await containerOf("site_editor");
      await addNote("upgraded");
      await run("service restart site_editor");
      assert.notEqual((await containerOf("site_editor")).id, editor.id);
      assert.equal(await addNote("replaced"), "project\n0.4.0\nprevious\nupgraded\nreplaced\n");
    });

    it(`lets the worker and the leader return to ${previousRelease}`, () =>
      undisturbed(async () => {
        for (const daemon of [worker(), await cluster.leader()])
          await changeVersion(cluster, daemon, previous);
      }));

    async function upgradeLeaderFirst(): Promise<void> {
      const leader = await cluster.leader();
      const [second, third] = cluster.managers.filter((daemon) => daemon !== leader);
      const last = must(third, "a third manager");
      await changeVersion(cluster, leader, projectRoot);
      await changeVersion(cluster, must(second, "a second manager"), projectRoot);
      // A leader that stops hands over, so an upgraded manager leads afterwards.
      if ((await cluster.leader()) === last) await changeVersion(cluster, last, previous);
      assert.notEqual(await cluster.leader(), last);
      await settle();
      for (const daemon of [last, worker()]) await changeVersion(cluster, daemon, projectRoot);
    }

    async function upgradeLeaderLast(): Promise<void> {
      const leader = await cluster.leader();
      for (const daemon of cluster.members.filter((other) => other !== leader))
        await changeVersion(cluster, daemon, projectRoot);
      assert.equal(await cluster.leader(), leader);
      await settle();
      await changeVersion(cluster, leader, projectRoot);
    }

    /** The visitors must notice nothing, and no task may be restarted, fenced or restored. */
    async function undisturbed(action: () => Promise<void>): Promise<void> {
      const before = await observe();
      assert.equal(before.containers.length, 6);
      await site.underRequests(async () => {
        await action();
        await settle();
      });
      assert.deepEqual(await observe(), before);
    }

    /** When this job is done, the leader's loops and all nodes have seen what was stored before it. */
    async function settle(): Promise<void> {
      jobCount += 1;
      const job = `--name job${jobCount} --mode global-job --no-resolve-image ${scriptImage.tag} true`;
      await Promise.all([run(`service create ${job}`), untilLeaseIsRenewed()]);
    }

    async function untilLeaseIsRenewed(): Promise<void> {
      const { daemon } = await containerOf("site_db");
      const renewedAtMs = () =>
        leasesOf(daemon).find(({ name }) => name === "site_rows")?.renewedAtMs ?? 0;
      const before = renewedAtMs();
      await until("a renewal of the lease", waitMs, () => renewedAtMs() > before, 250);
    }

    /** Resolves with the whole file. */
    async function addNote(note: string): Promise<string> {
      const { daemon, id } = await containerOf("site_editor");
      return await skep(daemon, "exec", id, "sh", "-c", `echo ${note} >> /notes; cat /notes`);
    }

    async function containerOf(service: string) {
      return must((await cluster.containersOf(service))[0], `the container of ${service}`);
    }

    function resolvers(): number[] {
      return cluster.members.flatMap((daemon) => resolverProcesses(daemon).resolvers);
    }

    async function observe() {
      const tasks = await getJson<TaskJson[]>(cluster.first, "/tasks");
      const containers = await Promise.all(
        ["site_app", "site_db", "site_editor"].map((name) => cluster.containersOf(name)),
      );
      const volumes = await getJson<ClusterVolumeJson[]>(cluster.first, "/swarm/volumes/site_rows");
      const { State, Hostname, StaleCopies, Transfer, Failure } = must(volumes[0], "the volume");
      return {
        tasks: new Set(
          tasks
            .filter(({ JobIteration }) => JobIteration === undefined)
            .map(({ ID, DesiredState, Status }) => `${ID} ${DesiredState} ${Status.State}`),
        ),
        containers: containers.flat().map(({ id, pid }) => `${id} ${pid}`),
        volume: { State, Hostname, StaleCopies, Transfer, Failure },
      };
    }
  });
}
