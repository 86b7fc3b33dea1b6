import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const idle = `image: skep-test, command: [sh, -c, "trap exit TERM; sleep 1000 & wait"], deploy: { update_config: { monitor: 100ms } }`;
const modes = {
  job: "deploy: { mode: replicated-job, restart_policy: { condition: on-failure, delay: 100ms } }",
  script: `restart: "no"`,
};

describe("a migration", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  for (const [stack, mode] of Object.entries(modes))
    it(`runs only when it is asked to, and stops with its release: ${stack}`, async () => {
      const folder = join(cluster.first.host.stateDir, `${stack}-schema`);
      mkdirSync(folder);
      const path = join(folder, "log");
      const log = () => (existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : []);
      const compose = (script: string) => ({
        "compose.yaml": `secrets: { key: { file: key } }
services:
  migrate: { image: skep-test, command: [sh, -c, "${script}"], secrets: [key], volumes: ["${folder}:/db"], ${mode} }
  web: { ${idle}, environment: [MODE], depends_on: { migrate: { condition: service_completed_successfully } } }
`,
      });
      const app = new DeployProject(cluster.first, stack, {
        ...compose("echo 1 >> /db/log"),
        key: "first",
        "new-key": "second",
      });
      await app.skep("deploy");
      app.write(compose("echo 2 >> /db/log"));
      await app.skep("deploy");
      await app.skep("rollback");
      assert.match(await app.skep(`secret update ${stack}_key new-key`), /from its next run on/);
      assert.match(await app.skep(`service rollback --to 2 ${stack}_migrate`), /not run/);

      const cleanUp = "sleep 1; echo aborted >> /db/log; exit 1";
      app.write(compose(`trap '${cleanUp}' TERM; echo 3 >> /db/log; sleep 1000 & wait`));
      await app.skep("deploy -d");
      await until("the third migration", 60_000, async () => log().includes("3") || undefined);
      const output = await app.skep("rollback --cancel 4");
      assert.match(output, /the run of \w+_migrate was stopped, and its work may be half done/);
      assert.deepEqual(log(), ["1", "2", "3", "aborted"]);

      await app.skep("env set MODE=safe");
      await app.skep("stop");
      await app.skep("start");
      assert.match(await app.skep("service exec web env"), /MODE=safe/);
      assert.deepEqual(log(), ["1", "2", "3", "aborted"]);
    });
});
