import assert from "node:assert/strict";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { limitRate } from "../../support/images/image-hosts.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";
const idle = "trap 'exit 0' TERM; sleep 9999 & wait";
const route = "labels: { skep.routes: 'site.localhost:80' },";

const files = (script: string, { keys = "", inDeploy = "", image = "skep-test" } = {}) => ({
  "compose.yaml": `
services:
  app: { image: "${image}", command: [sh, -c, "${script}"], ${keys}
    deploy: { ${inDeploy} update_config: { monitor: 1s } } }
volumes: { data: {} }`,
});
const on = (constraint: string) => `placement: { constraints: [${constraint}] },`;

describe("the outcome of a deploy", function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    await cluster.heartbeatEvery("30s");
  });
  after(async () => await cluster?.destroy());

  const untilProblem = (project: DeployProject, text: RegExp) =>
    until(text.source, 60_000, async () => text.test((await project.run("status")).stdout));

  it("is a failure if a route gets no task", async () => {
    const site = new DeployProject(
      cluster.first,
      "site",
      files("true", { inDeploy: `${route} restart_policy: { condition: none },` }),
    );
    assert.match(await site.skep(deploy, 1), /site_app failed: .* ended with exit code 0/);
    site.write(files(idle, { inDeploy: `${route} mode: global, ${on("node.labels.edge==yes")}` }));
    assert.match(
      await site.skep(`${deploy} -p edge`, 1),
      /edge_app .*no node meets its constraints/,
    );
  });

  it("is the same for `service create`, and a problem", async () => {
    const any = new DeployProject(cluster.first, "any", files(idle));
    const create = "service create --no-resolve-image --restart-condition none --update-monitor 1s";
    await any.skep(`${create} --name script skep-test true`);
    assert.match(await any.skep("service ls"), /script .* 0\/1 \(completed\)/);
    assert.match(
      await any.skep(`${create} --name server --route a.localhost:80 skep-test true`, 1),
      /exit code 0/,
    );
    await untilProblem(any, /service server runs 0 of 1 tasks: its command ended with exit code 0/);
  });

  it("is not 'serving' while an unchanged service is down", async () => {
    const nodes = await getJson<NodeJson[]>(cluster.first, "/nodes");
    const worker = must(
      nodes.find(({ Spec }) => Spec.Role === "worker"),
      "the worker",
    ).ID;
    const shop = new DeployProject(
      cluster.first,
      "shop",
      files(idle, { keys: "restart: always,", inDeploy: on("node.labels.shop==yes") }),
    );
    await shop.skep(`node update --label-add shop=yes ${worker}`);
    await shop.skep(deploy);
    await shop.skep(`node update --label-rm shop ${worker}`);
    await untilProblem(shop, /shop_app runs 0 of 1 tasks: no suitable node/);
    assert.match(
      await shop.skep(`${deploy} --wait-timeout 1s`, 1),
      /No changes, but release 1 of stack shop is not serving:\n.*no suitable node/,
    );
    assert.match(await shop.skep("stack history"), /^1 +not serving/m);
  });

  it("is not 'no changes' while the registry is down", async () => {
    const registry = await TestRegistry.start(cluster.first.host, "host");
    try {
      const image = `${(await registry.serve()).address}/app`;
      const blog = new DeployProject(
        cluster.first,
        "blog",
        files(idle, { image, inDeploy: "replicas: 0," }),
      );
      await cluster.first.api("POST", `/images/skep-test/tag?repo=${image}`);
      await blog.skep(`push ${image}`);
      await blog.skep("deploy");
      assert.match(await blog.skep("deploy"), /^No changes/m);
      registry.close();
      assert.match(await blog.skep("deploy", 1), /not known whether the registry has a newer 127/);
      assert.match(await blog.skep("deploy --resolve-image changed"), /^No changes/m);
    } finally {
      registry.close();
    }
  });

  it("is good after a volume's move that outlasts --wait-timeout", async () => {
    const script = `test -e /data/sum || { head -c 24000000 /dev/urandom > /data/big; md5sum /data/big > /data/sum; }; ${idle}`;
    const keys = "volumes: ['data:/data'], restart: always,";
    const at = (role: string) => files(script, { keys, inDeploy: on(`node.role==${role}`) });
    const db = new DeployProject(cluster.first, "db", at("manager"));
    const sum = async () => (await db.run("service exec db_app cat /data/sum")).stdout;
    await db.skep(deploy);
    const before = await until("the data", 60_000, async () => (await sum()) || undefined);
    // At this rate the copy takes at least 24 seconds.
    await limitRate(cluster.first.host, 8);
    db.write(at("worker"));
    assert.match(
      await db.skep(`${deploy} --wait-timeout 15s`),
      /volume db_data is moving to.*Release 2 of stack db is serving/s,
    );
    assert.equal(await db.skep("service exec db_app md5sum /data/big"), before);
  });
});
