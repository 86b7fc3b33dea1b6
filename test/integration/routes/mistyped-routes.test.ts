import assert from "node:assert/strict";
import { routesIn } from "../../../src/api/syntax/service-labels.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { SiteClient } from "../../support/routes/sites.ts";

const deploy = "deploy --resolve-image never";
const stackDeploy = "stack deploy --resolve-image never -c compose.yaml shop";
const split = "[staging.test:80,login=staff]";

function files(routes: string): Record<string, string> {
  return {
    "staff.txt": "staff:sesame\n",
    "compose.yaml": `services:
  web:
    image: skep-test
    command: httpd -f -p 80 -h /
    stop_signal: SIGKILL
    environment: { COLOUR: "\${COLOUR:-red}" }
    deploy: { update_config: { monitor: 1s } }
    x-routes: ${routes}
secrets:
  staff: { file: staff.txt }
`,
  };
}

async function routesOf({ daemon, stack }: DeployProject): Promise<string | undefined> {
  const { Spec } = await getJson<ServiceJson>(daemon, `/services/${stack}_web`);
  return routesIn(Spec.Labels);
}

// Each case continues with what the one before has left.
describe("mistyped routes", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    shop = new DeployProject(cluster.first, "shop", files(split));
  });
  after(async () => await cluster?.destroy());

  it("refuse a deploy whose login YAML has split off, and show the form that works", async () => {
    assert.match(await shop.skep(stackDeploy, 1), /login=staff is a separate entry/);
    const [, advice] = /in quotes: (".*")/.exec(await shop.skep(deploy, 1)) ?? [];
    assert.deepEqual(await getJson(shop.daemon, "/services"), []);
    shop.write(files(`[${must(advice, "the quoted route")}]`));
    await shop.skep(deploy);
    const visitor = new SiteClient(await cluster.network.addHost(), cluster.first);
    await visitor.until("https://staging.test", 401);
  });

  it("cannot be another tool's key while the service has a route", async () => {
    shop.write(files("[{ host: staging.test, port: 80 }]"));
    for (const line of [deploy, stackDeploy])
      assert.match(await shop.skep(line, 1), /or the service loses its routes/);
    assert.equal(await routesOf(shop), "staging.test:80,login=shop_staff");
  });

  it("refuse a variable that makes a route invalid", async () => {
    shop.write(files(`["\${SITE:-staging.test}:80"]`));
    await shop.skep(`${deploy} --accept login:staging.test`);
    assert.match(await shop.skep("env set SITE=https://b.test", 1), /x-routes\[0\]/);
    assert.equal(await routesOf(shop), "staging.test:80");
  });

  it("leave variables and rollbacks working for a stack that 0.7.0 has deployed", async () => {
    await cluster.destroy();
    cluster = await TestCluster.create({
      managers: 1,
      images: [{}],
      build: await releasedBuild("0.7.0"),
    });
    const old = new DeployProject(cluster.first, "old", files("[old.test:80,login=staff]"));
    await old.skep(deploy);
    await upgradeStopped(cluster);
    await old.skep(deploy, 1);
    assert.match(await old.skep("env set COLOUR=blue"), /still ignored: .*login=staff/);
    assert.equal(await routesOf(old), "old.test:80");

    old.write(files('["old.test:80,login=staff"]'));
    await old.skep(deploy);
    await old.skep("env set COLOUR=green");
    await old.skep("stack rollback old --to 1 --accept login:old.test");
    assert.equal(await routesOf(old), "old.test:80");
  });
});
