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

  it("carry large builds and archives, and the error of a build", async () => {
    const script = `cp -r db large; head -c 20000000 /dev/urandom >large/text
      skep build -t large large; skep save -o large.tar large; skep load -i large.tar
      echo 'RUN exit 7' >>large/Dockerfile; skep build large 2>&1 || echo failed`;
    assert.match((await project.run("near", script)).output, /Loaded image.*: 7\b.*failed\n$/s);
  });

  for (const [command, limit] of Object.entries(roundTripsMax))
    it(`take at most ${limit} round trips in sequence for ${command}`, async () => {
      const trips = await project.roundTrips(command, limit);
      assert.ok(trips >= 3 && trips <= limit, `${trips} round trips`);
    });
});
