import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import { failed, getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { proxyFolderOf, type TestHost } from "../../support/cluster/test-hosts.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

/** It has the largest size, and all that HAProxy could take for its own syntax. */
const sorry = '<p>ü "$HOME" %[src] \\n \' # }\n  http-request allow\n'.padEnd(14 * 1024 - 1, "%");
const echo = `#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n%s' "$REQUEST_URI|$HTTP_X_FORWARDED_PREFIX|$HTTP_X_FORWARDED_USER"`;
const compose = `
services:
  web:
    image: skep-test
    command: httpd -f -p 80 -h /www
    stop_signal: SIGKILL
    configs:
      - { source: echo, target: /www/cgi-bin/echo, mode: 0555 }
      - { source: echo, target: /www/index.html }
    x-routes:
      - shop.test:80,hsts,error-page=sorry
      - shop.test/api/v1:80,strip,hsts=60,hsts=preload,http=serve
      - shop.test/admin:80,strip,login=staff
      - shop.test/blog,strip,redirect=blog.test
      - www.shop.test,redirect=shop.test,hsts=0
      - staging.test:80,login=staff
      - other.test:80
secrets:
  staff: { file: staff.txt }
configs:
  echo: { file: echo.sh }
  sorry: { file: sorry.html }`;

const as = (login: string) => ({
  headers: { authorization: `Basic ${Buffer.from(login).toString("base64")}` },
});
const staff = as("staff:sé same");

// Each case continues with what the one before has left.
describe("the options of routes", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let project: DeployProject;
  let outside: TestHost;
  let client: SiteClient;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    await cluster.heartbeatEvery("60s");
    outside = await cluster.network.addHost();
    client = new SiteClient(outside, cluster.first);
    project = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      "staff.txt": "\ufeffstaff:sé same\r\n",
      "echo.sh": echo,
      "sorry.html": sorry,
      "soon.html": "soon",
    });
    assert.match(await project.skep("deploy"), /www.shop.test -> redirect to shop.test/);
    await client.until("https://shop.test/");
  });

  after(() => cluster?.destroy());

  const statusOf = async (url: string, options = {}) => (await client.visit(url, options)).status;
  const bodyOf = async (url: string, options = {}) => (await client.visit(url, options)).body;
  const headerOf = async (url: string, name: string) => (await client.visit(url)).headers[name];
  const refused = async (line: string, want: RegExp) =>
    assert.match(failed(line, await project.run(line)), want);

  it("redirects, strips and sends HSTS", async () => {
    assert.equal(
      await headerOf("https://www.shop.test/a%20b?c=d", "location"),
      "https://shop.test/a%20b?c=d",
    );
    for (const [given, want] of [
      ["", "/"],
      ["/", "/"],
      ["?a", "/?a"],
      ["/blog/x/", "/blog/x/"],
    ]) {
      assert.equal(
        await headerOf(`https://shop.test/blog${given}`, "location"),
        `https://blog.test${want}`,
      );
    }
    for (const method of ["GET", "POST"]) {
      const options = { method, headers: { "x-forwarded-user": "root" } };
      assert.equal(
        await bodyOf("https://shop.test/api/v1/cgi-bin/echo?a=/b", options),
        "/cgi-bin/echo?a=/b|/api/v1|",
      );
    }
    const hsts = {
      "https://shop.test/": "max-age=31536000",
      "https://shop.test/api/v1": "max-age=60; includeSubDomains; preload",
      "https://www.shop.test/": "max-age=0",
      "http://shop.test/api/v1": undefined,
      "https://other.test/": undefined,
    };
    for (const [url, want] of Object.entries(hsts))
      assert.equal(await headerOf(url, "strict-transport-security"), want, url);
  });

  it("asks for the login, however the path is spelled", async () => {
    assert.match(`${await headerOf("https://staging.test/", "www-authenticate")}`, /^Basic realm=/);
    assert.equal(await statusOf("http://staging.test/"), 308);
    for (const wrong of [as("staff:"), as(""), { method: "POST" }])
      assert.equal(await statusOf("https://staging.test/", wrong), 401);
    for (const path of ["/admin", "/ADMIN/", "/%61dmin", "/admin;x"])
      assert.equal(await statusOf(`https://shop.test${path}`), 401, path);
    assert.equal(await statusOf("https://shop.test/x/../admin"), 400);
    assert.equal(await statusOf("https://staging.test/", staff), 200);
    assert.equal(
      await bodyOf("https://shop.test/admin/cgi-bin/echo", staff),
      "/cgi-bin/echo|/admin|staff",
    );
  });

  it("refuses what would break a site", async () => {
    await refused("secret rm shop_staff", /in use by .* shop_web \(in a route\)/);
    await refused("secret update shop_staff soon.html", /line 1: a login takes USER:PASSWORD/);
    await refused(
      "service update -d --route-add other.test:80,login=nope shop_web",
      /no such secret/,
    );
    await refused(
      "service update -d --route-add shop.test,redirect=www.shop.test shop_web",
      /in a circle/,
    );
  });

  it("keeps the maintenance page through a deploy and a rollback, which change the password", async () => {
    const taskIds = async () => (await project.tasks()).map(({ ID }) => ID);
    const before = await taskIds();
    await project.skep("route maintenance on shop.test staging.test");
    assert.equal((await client.until("https://shop.test/", 503)).body, sorry);
    assert.match(await bodyOf("https://staging.test/", staff), /Down for maintenance/);
    assert.equal(await statusOf("https://other.test/"), 200);
    project.write({ "staff.txt": "staff:new" });
    assert.match(await project.skep("deploy web"), /staging.test -> shop_web \(in maintenance\)/);
    await client.until("https://staging.test/", 503, as("staff:new"));
    assert.equal(await statusOf("https://staging.test/", staff), 401);
    await project.skep("stack rollback shop --restore-values");
    await client.until("https://staging.test/", 503, staff);
    assert.deepEqual(await taskIds(), before);
    assert.doesNotMatch(JSON.stringify(await getJson(cluster.first, "/swarm/problems")), /shop/);
    await project.skep(`route maintenance on --allow ${outside.ip} shop.test`);
    await client.until("https://shop.test/");
    await project.skep("route maintenance off shop.test staging.test");
    await client.until("https://staging.test/", 200, staff);
    await project.skep("route maintenance on --page soon.html --allow 192.0.2.0/24 other.test");
    assert.equal((await client.until("https://other.test/", 503)).body, "soon");
  });

  it("returns to the password of a release whose file has called the secret external", async () => {
    project.write({
      "compose.yaml": compose
        .replace("file: staff.txt", "external: true, name: shop_staff")
        .replace("hsts=0", "hsts=1"),
    });
    await project.skep("deploy");
    project.write({ "compose.yaml": compose, "staff.txt": "staff:newer" });
    await project.skep("deploy");
    await client.until("https://staging.test/", 200, as("staff:newer"));
    await project.skep("stack rollback shop --restore-values");
    await client.until("https://staging.test/", 200, staff);
  });

  // The first process with a rate waits ten seconds for earlier counts. The two lowest flags say that it is done.
  async function untilCountsAreTakenOver(): Promise<void> {
    const folder = join(proxyFolderOf(cluster.first.host), "run");
    await until("the proxy's counts", 60_000, async () => {
      const [socket = "", ...former] = readdirSync(folder).filter((name) =>
        name.startsWith("worker-"),
      );
      return (
        former.length === 0 &&
        /id=rates .*flags=0x\w*[37bf] /.test(
          await sendHaproxyCommand(join(folder, socket), "show peers"),
        )
      );
    });
  }

  it("limits clients without a new task, and keeps their counts through a reload", async () => {
    const taskIds = async () => (await project.tasks()).map(({ ID }) => ID);
    const before = await taskIds();
    const add = (route: string) => project.skep(`service update -d --route-add ${route} shop_web`);
    await add("few.test:80,rate=3/h");
    await client.until("https://few.test/", 429);
    await untilCountsAreTakenOver();
    await add("zip.test:80,compress,deny=192.0.2.1"); // Its backend takes a reload.
    await client.until("https://zip.test/");
    await untilCountsAreTakenOver();
    assert.equal(await statusOf("https://few.test/"), 429);
    await add(`few.test:80,rate=3/h,deny=${outside.ip}`);
    await client.until("https://few.test/", 403);
    assert.match(await project.skep("route ls"), /^few.test .* deny=\S+\/32,rate=3\/h$/m);
    assert.deepEqual(await taskIds(), before);
  });

  it("shows the user's page while no task serves", async () => {
    await project.skep("service scale -d shop_web=0");
    assert.equal((await client.until("https://shop.test/", 503)).body, sorry);
    assert.equal(await statusOf("https://www.shop.test/"), 308);
  });
});
