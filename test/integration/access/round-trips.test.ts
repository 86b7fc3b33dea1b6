import assert from "node:assert/strict";
import { FarProject, roundTripsMax } from "../../support/cluster/far-project.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";

describe("commands by ssh", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let project: FarProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    project = await FarProject.create(cluster);
  });

  after(() => cluster?.destroy());

  it("share one login, also for three builds", async () => {
    assert.equal((await project.run("near", "skep deploy; skep service ls")).logins, 1);
  });

  it("need one login each where ssh cannot share it, as on Windows", async () => {
    const asWindows =
      "echo 'delete process.getuid' >~/windows.cjs; export NODE_OPTIONS=--require=$HOME/windows.cjs";
    const { logins, output } = await project.run("near", `${asWindows}; skep deploy`);
    assert.match(output, /No changes/);
    assert.equal(logins, 1);
  });

  for (const [command, limit] of Object.entries(roundTripsMax))
    it(`take at most ${limit} round trips in sequence for ${command}`, async () => {
      const trips = await project.roundTrips(command, limit);
      assert.ok(trips >= 3 && trips <= limit, `${trips} round trips`);
    });
});
