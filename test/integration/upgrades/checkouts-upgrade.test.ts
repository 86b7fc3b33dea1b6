import assert from "node:assert/strict";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

describe("a stack that 0.4.0 has deployed from a checkout with the umask 002", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  after(async () => await cluster?.destroy());

  it("has no changes from there, and then none from a fresh clone", async () => {
    const build = await releasedBuild("0.4.0");
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [{}], build });
    await cluster.heartbeatEvery("60s");
    const own = new DeployProject(cluster.first, "own", {
      "compose.yaml": `services: { app: { build: app, command: [sleep, "9999"], stop_signal: SIGKILL, volumes: [./conf:/conf:ro], deploy: { update_config: { monitor: 100ms } } } }`,
      ".gitignore": "*.key\nnode_modules\n",
      "app/Dockerfile": "FROM skep-test\nCOPY . /app\n",
      "app/node_modules/a": "a",
      "conf/settings": "b",
      "conf/site.key": "c",
    });
    const script = `chmod -R g+w .; git init -q; git add -A
      git -c user.name=t -c user.email=t@example.com commit -qm first; git clone -q . ../fresh
      ${join(build, "bin/skep")} -H unix://${cluster.first.socket} deploy`;
    await runCommand("sh", ["-ec", script], { cwd: own.folder, timeoutMs: 240_000 });
    await upgradeStopped(cluster);
    await cluster.converged("own_app", 1);
    assert.match(await own.skep("deploy"), /No changes/);
    const fresh = new DeployProject(cluster.first, "fresh", {});
    assert.match(await fresh.skep("deploy -p own"), /keeps \.\/conf\/site.key.*No changes/s);
    assert.match(await fresh.skep("deploy --dry-run", 2), /a second stack fresh .*`name: own`/);
  });
});
