import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { nodesOf, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";
const serve = "exec httpd -f -p 80 -h /www";

const filesOf = (route: string, script = serve, more = "") => ({
  "staff.txt": "staff:secret",
  "index.html": "hello",
  "compose.yaml": `
services:
  web:
    image: skep-test
    command: [sh, -c, "${script}"]
    stop_signal: SIGKILL
    configs: [{ source: index, target: /www/index.html }]
    x-routes: ["${route}"]
    deploy: { update_config: { monitor: 1s }, placement: { constraints: [node.role==manager] } }
    ${more}
configs: { index: { file: index.html } }
${route.includes("login=") ? "secrets: { staff: { file: staff.txt } }" : ""}
${more && "volumes: { data: {} }"}`,
});

describe("the end of a changing command's wait", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let outside: TestHost;
  const statuses = (host: string) =>
    Promise.all(
      cluster.members.map(
        async (node) => (await new SiteClient(outside, node).visit(`https://${host}/`)).status,
      ),
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    await cluster.heartbeatEvery("15s");
    outside = await cluster.network.addHost();
  });
  after(() => cluster?.destroy());

  // These wait out a grace period, so they run side by side.
  describe("if a service is not ready after a minute", () => {
    const projectOf = (name: string, route: string, script?: string) =>
      new DeployProject(cluster.first, name, filesOf(route, script));
    let typo: DeployProject;
    let outputs: Promise<string>[];
    const outputOf = (index: number) => must(outputs[index], "a command");
    // With its volume, the service stops its old task first.
    const deployWrongPortLater = async () => {
      const withRoute = (route: string, script: string) =>
        filesOf(route, script, "volumes: [data:/data]");
      const later = new DeployProject(cluster.first, "later", withRoute("later.test:80", serve));
      await later.skep(deploy);
      later.write(withRoute("later.test:80", `true; ${serve}`));
      await later.skep(deploy);
      later.write(withRoute("later.test:8080", serve));
      return await later.skep(deploy, 1);
    };

    before(async () => {
      const picky = projectOf("picky", "picky.test:80");
      await picky.skep(deploy);
      typo = projectOf("typo", "typo.test:8080");
      const slowScript = `httpd -p 9100 -h /www; sleep 60; ${serve}`;
      outputs = [
        typo.skep(deploy, 1),
        picky.skep("service update --constraint-add node.labels.disk==ssd picky_web", 1),
        projectOf("slow", "slow.test:80", slowScript).skep(deploy),
        deployWrongPortLater(),
      ];
      await Promise.allSettled(outputs);
    });

    it("is blocked by a wrong routed port, and its advice works", async () => {
      const output = await outputOf(0);
      assert.match(output, /routed port 8080 \(the task listens on 80\); correct the route/);
      assert.match(
        output,
        /release 1 of stack typo is blocked.*`skep stack rollback typo --cancel 1`/s,
      );
      await typo.skep("stack rollback typo --cancel 1");
      typo.write(filesOf("typo.test:80"));
      assert.match(await typo.skep(deploy), /is serving/);
    });

    it("says if the site is down, and its advice never goes back too far", async () => {
      const output = await outputOf(3);
      assert.match(output, /not serving meanwhile.*`skep stack rollback later --cancel 3`/s);
      assert.match(await typo.skep("stack rollback later --cancel 3"), /Undoing release 3/);
      assert.match(await typo.skep("stack rollback later --cancel 3"), /nothing was undone/);
    });

    it("is blocked by an update that no node can take, and its advice works", async () => {
      const output = await outputOf(1);
      assert.match(output, /no suitable node.*; add or activate a node that fits/);
      assert.match(output, /is blocked.*run "skep service rollback picky_web --if-revision 2"/);
      assert.match(await typo.skep("service rollback picky_web --if-revision 2"), /converged/);
    });

    it("is serving if the port opens then, although another was open before", async () => {
      assert.match(await outputOf(2), /Release 1 of stack slow is serving/);
    });
  });

  describe("after a restore", () => {
    let shop: DeployProject;

    before(async () => {
      const script = `test -e /data/corrupt && exit 1; sleep 4; ${serve}`;
      const files = filesOf("shop.test:80", script, "volumes: [data:/data]");
      shop = new DeployProject(cluster.first, "shop", files);
      await shop.skep(deploy);
      await shop.skep("secret create restic staff.txt");
      const repository = join(cluster.first.host.stateDir, "repository");
      await shop.skep(`swarm repository set ${repository} --password-secret restic`);
      await shop.skep("volume backup shop_data");
    });

    it("comes when the service serves again", async () => {
      assert.doesNotMatch(await shop.skep("volume restore shop_data"), /warning/i);
      assert.deepEqual(await statuses("shop.test"), [200, 200]);
    });

    it("keeps the exit code 0, and says what does not run", async () => {
      await shop.skep("service exec shop_web touch /data/corrupt");
      await shop.skep("volume backup shop_data");
      assert.match(
        await shop.skep("volume restore shop_data"),
        /warning: service shop_web keeps failing.* run "skep service logs shop_web"/i,
      );
    });
  });

  describe("after a change of routes", () => {
    let site: DeployProject;
    const worker = () => must(cluster.members[1], "the worker");

    before(async () => {
      site = new DeployProject(cluster.first, "site", filesOf("site.test:80"));
      await site.skep(deploy);
    });

    it("comes when all proxies have it", async () => {
      site.write(filesOf("site.test:80,login=staff"));
      assert.match(await site.skep(deploy), /is serving/);
      assert.deepEqual(await statuses("site.test"), [401, 401]);
      await site.skep("route maintenance on slow.test");
      assert.deepEqual(await statuses("slow.test"), [503, 503]);
    });

    it("names a proxy that does not confirm it", async () => {
      worker().signal("SIGSTOP");
      try {
        site.write(filesOf("site.test:80"));
        const output = await site.skep(`${deploy} --yes`);
        assert.match(output, /the proxy on \S+ does not have the current routes: .* not confirmed/);
        assert.match(output, /is deployed, but not all proxies have its routes/);
      } finally {
        worker().signal("SIGCONT");
      }
    });

    it("names a node that is down, and does not wait for it", async () => {
      await worker().stop();
      await until("the worker is down", 240_000, async () =>
        (await nodesOf(cluster.first)).some(({ Status }) => Status.State === "down"),
      );
      site.write(filesOf("site.test:80,hsts"));
      const output = await site.skep(deploy);
      assert.match(output, /does not have the current routes: the node is unreachable/);
      assert.match(output, /is serving/);
    });
  });
});
