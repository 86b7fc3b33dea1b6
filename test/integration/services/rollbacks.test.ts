import assert from "node:assert/strict";
import { type Operator, operator } from "../../support/cluster/operator.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { versionedImage } from "../../support/cluster/versions.ts";
import { until } from "../../support/until.ts";

describe("a service in an incident, with Skep's and Docker's CLI", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [versionedImage] });
  });
  after(async () => await cluster?.destroy());

  async function withBothClients(
    name: string,
    flags: string,
    incident: (user: Operator) => Promise<void>,
  ): Promise<void> {
    const runs = (["skep", "docker"] as const).map(async (client) => {
      const user = operator(cluster.first, client, `${name}-${client}`);
      await user.run(
        `create -q --name NAME --no-resolve-image --restart-delay 1s -e VERSION=1 ${flags} skep-versioned`,
      );
      await incident(user);
      await user.run("rm NAME");
    });
    await Promise.all(runs);
  }

  it("loses no further task to scaling and retries, and rolls back to what worked", () =>
    withBothClients("paused", "--replicas 3", async ({ run, tasks, serves, reaches }) => {
      await run("update -q --env-add VERSION=bad NAME", [1]);
      const { length } = await tasks("1");
      // Docker's client fails for any paused service.
      assert.match(await run("scale NAME=5", [0, 1]), /stays paused/);
      await serves("1", length + 2);
      const healthy = await tasks("1");
      for (const flags of ["-q", "-q --force"]) await run(`update ${flags} NAME`, [1]);
      assert.deepEqual(await tasks("1"), healthy);
      await run("rollback -q NAME");
      assert.match(await run("rollback -q NAME"), /already rolled back/);
      await reaches("rollback_completed");
      const serving = await tasks("1");
      assert.deepEqual(
        [serving.length, serving.filter((id) => healthy.includes(id))],
        [5, healthy],
      );
    }));

  it("rolls back past the first of two bad updates", () =>
    withBothClients("twice", "--replicas 2", async ({ run, tasks, reaches }) => {
      await run("update -q --env-add VERSION=bad1 NAME", [1]);
      await run("update -d --env-add VERSION=bad2 --update-failure-action rollback NAME");
      await reaches("rollback_completed");
      assert.equal((await tasks("1")).length, 2);
    }));

  it("keeps an old task when the new version crashes after 4 s", () =>
    // On a busy machine, the report of the crash may take more than the second that the default period leaves.
    withBothClients("late", "--replicas 3 --update-monitor 8s", async ({ run, tasks }) => {
      const before = await tasks("1");
      await run("update -q --env-add VERSION=late NAME", [1]);
      assert.ok((await tasks("1")).some((id) => before.includes(id)));
    }));

  it("returns to the version that ran if the earlier one cannot read its data", () =>
    withBothClients("data", "--mount src=NAME,dst=/data", async ({ run, serves, reaches }) => {
      await run("update -q --env-add VERSION=2 NAME");
      assert.match(await run("rollback -q NAME", [1]), /the one that ran is back|rollback paused/);
      await serves("2", 1);
      await until(
        "the return has ended",
        90_000,
        async () => /CompletedAt/.test(await run("inspect NAME")),
        200,
      );
      await reaches("rollback_paused");
      assert.match(
        await run("inspect --format {{.PreviousSpec.TaskTemplate.ContainerSpec.Env}} NAME"),
        /VERSION=1/,
      );
    }));
});
