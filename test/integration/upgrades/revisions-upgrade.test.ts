import assert from "node:assert/strict";
import { operator } from "../../support/cluster/operator.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { versionedImage } from "../../support/cluster/versions.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

/** The commands under 0.7.0, the history after the upgrade, and the version and replicas after a rollback. */
const services = {
  updated: [["update --env-add VERSION=2"], "2 completed, 1 completed", "1", 2],
  paused: [
    ["update --env-add VERSION=bad", "update --env-add VERSION=bad2"],
    "2 failed, 1 completed",
    "1",
    2,
  ],
  scaled: [["update --env-add VERSION=2", "update --replicas 3"], "1 completed", "2", 2],
  undone: [["update --env-add VERSION=bad", "rollback"], "2 completed, 1 failed", "1", 2],
} as const;

describe("the revisions of what 0.7.0 has stored", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  const userOf = (name: string) => operator(cluster.first, "skep", name);

  before(async () => {
    const build = await releasedBuild("0.7.0");
    cluster = await TestCluster.create({ managers: 1, images: [versionedImage], build });
    await Promise.all(
      Object.entries(services).map(async ([name, [commands]]) => {
        const { run } = userOf(name);
        await run(
          "create -q --name NAME --replicas 2 --no-resolve-image -e VERSION=1 skep-versioned",
        );
        for (const line of commands) await run(`${line} -q NAME`, [0, 1]);
      }),
    );
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  for (const [name, [, history, version, replicas]] of Object.entries(services))
    it(`begin with the two specs of the ${name} service, which rolls back`, async () => {
      const user = userOf(name);
      assert.equal(await user.history(), history);
      await user.run("rollback -q NAME");
      await user.serves(version, replicas);
    });
});
