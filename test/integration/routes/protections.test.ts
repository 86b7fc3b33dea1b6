import assert from "node:assert/strict";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const server = {
  image: "skep-test",
  command: "httpd -f -p 80 -h /",
  stop_signal: "SIGKILL",
  deploy: { update_config: { monitor: "1s" } },
};
const deploy = "deploy --resolve-image never";
const stackDeploy = "stack deploy --resolve-image never --no-detach -c compose.yaml shop";
const staff = { headers: { authorization: `Basic ${btoa("staff:sesame")}` } };
/** The test server has no pages, so this is its answer to a visitor who gets through. */
const open = 404;
const paths = ["shop.test/api:80", "shop.test/hooks:80,login=off"];

function compose(web: string[], api: string[], version = "1") {
  const services = {
    api: { ...server, "x-routes": api },
    web: { ...server, "x-routes": web, environment: { VERSION: version } },
  };
  return {
    "compose.yaml": JSON.stringify({ services, secrets: { staff: { file: "staff.txt" } } }),
  };
}

// Each case continues with what the one before has left.
describe("the protections of a site", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let visitor: SiteClient;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    await cluster.heartbeatEvery("60s");
    visitor = new SiteClient(await cluster.network.addHost(), cluster.first);
    const files = { ...compose(["shop.test:80"], paths), "staff.txt": "staff:sesame\n" };
    shop = new DeployProject(cluster.first, "shop", files);
    await shop.skep(deploy);
  });
  after(async () => await cluster?.destroy());

  const statusOf = async (path: string, options = {}) =>
    (await visitor.visit(`https://shop.test${path}`, options)).status;

  it("cover a longer path of another service, unless it turns them off", async () => {
    shop.write(compose(["shop.test:80,login=staff"], paths, "2"));
    assert.match(await shop.skep(deploy), /shop.test\/api now inherits the login/);
    assert.deepEqual(
      [await statusOf("/api"), await statusOf("/api", staff), await statusOf("/hooks")],
      [401, open, open],
    );
    assert.match(await shop.skep("route ls"), /api .* login=shop_staff \(login from shop.test\)/);
  });

  it("stay in a rollback, which needs an answer if it changes nothing else", async () => {
    assert.match(await shop.skep("rollback"), /site shop.test keeps its login/);
    assert.equal(await statusOf("/"), 401);
    assert.match(await shop.skep("rollback --to 1", 1), /--accept login:shop.test/);
    await shop.skep("rollback --to 1 --yes");
    assert.deepEqual([await statusOf("/"), await statusOf("/api")], [open, open]);
  });

  it("stay when --route-add does not name them", async () => {
    await shop.skep(deploy);
    await shop.skep("service update --route-add shop.test:80,deny=192.0.2.1 shop_web");
    await shop.skep("service update --route-add shop.test:80,deny=192.0.2.2 shop_web");
    assert.match(await shop.skep("route ls"), /deny=192.0.2.1\/32,deny=192.0.2.2\/32,login=/);
    assert.equal(await statusOf("/"), 401);
    await shop.skep("service update --route-add shop.test:80,login=off,deny=off shop_web");
    await visitor.until("https://shop.test/api", open);
  });

  it("let stack deploy move a protected path in both directions", async () => {
    const [site, admin] = ["shop.test:80", "shop.test/admin:80,login=staff"];
    for (const [web, api] of [
      [[site, admin], []],
      [[site], [admin]],
      [[], [site, admin]],
      [[admin], [site]],
    ]) {
      shop.write(compose(web ?? [], api ?? [], "2"));
      await shop.skep(stackDeploy);
      assert.deepEqual([await statusOf("/"), await statusOf("/admin")], [open, 401]);
    }
  });

  it("outlast the service with the shorter route, and let the stack go", async () => {
    shop.write(compose(["shop.test:80,login=staff"], paths, "2"));
    await shop.skep(deploy);
    assert.equal((await shop.daemon.api("DELETE", "/services/shop_web")).status, 200);
    assert.match(await shop.skep("route ls"), /login from the removed route shop.test/);
    await visitor.until("https://shop.test/", 404);
    assert.equal(await statusOf("/api"), 401);
    await shop.skep("stack rm shop");
  });

  it("leave a path open through the upgrade, until its service is updated", async () => {
    await cluster.destroy();
    const build = await releasedBuild("0.8.0");
    cluster = await TestCluster.create({ managers: 1, images: [{}], build });
    visitor = new SiteClient(await cluster.network.addHost(), cluster.first);
    const files = compose(["shop.test:80,login=staff"], ["shop.test/hooks:80"]);
    shop = new DeployProject(cluster.first, "shop", { ...files, "staff.txt": "staff:sesame\n" });
    await shop.skep(deploy);
    await upgradeStopped(cluster);
    await until("the problem", 60_000, async () =>
      /shop.test\/hooks lacks the login/.test((await shop.run("status")).stdout),
    );
    await visitor.until("https://shop.test/", 401);
    assert.equal(await statusOf("/hooks"), open);
    assert.match(await shop.skep("service update shop_api"), /hooks now inherits the login/);
    await visitor.until("https://shop.test/hooks", 401);
  });
});
