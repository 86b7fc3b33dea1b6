import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";

/** The site's front page always works, and its API answers with this status. */
function files(status: number, dbVersion = 1) {
  const api = `printf '#!/bin/sh\\nprintf "HTTP/1.1 ${status} X\\\\r\\\\n\\\\r\\\\n"' > cgi-bin/api`;
  const service = (role: string, script: string) => ({
    image: "skep-test",
    command: ["sh", "-c", script],
    stop_signal: "SIGKILL",
    restart: "always",
    deploy: {
      placement: { constraints: [`node.role==${role}`] },
      update_config: { monitor: "2s" },
    },
  });
  const db = {
    ...service("worker", `echo ${dbVersion} > /data/v; sleep 9999`),
    volumes: ["data:/data"],
  };
  const web = {
    ...service(
      "manager",
      `mkdir -p /www/cgi-bin; cd /www; echo hi > index.html; ${api}; chmod +x cgi-bin/api; httpd -f`,
    ),
    healthcheck: { test: ["CMD", "true"], start_period: "1m", start_interval: "1s" },
    depends_on: { db: { condition: "service_started" } },
    routes: ["shop.test:80,http=serve"],
  };
  return { "compose.yaml": JSON.stringify({ services: { db, web }, volumes: { data: {} } }) };
}

describe("deploys under difficulties", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let client: SiteClient;
  let load: NodeJS.Timeout | undefined;
  let paths = ["/", "/cgi-bin/api"];
  const untilApi = (status: number) => client.until("http://shop.test/cgi-bin/api", status);

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    client = new SiteClient(cluster.first.host, cluster.first);
    shop = new DeployProject(cluster.first, "shop", files(200));
    await shop.skep(deploy);
    for (let n = 0; n < 100; n += 1) await untilApi(200);
    load = setInterval(() => {
      for (const path of paths) client.visit(`http://shop.test${path}`).catch(() => {});
    }, 200);
  });
  after(async () => {
    clearInterval(load);
    await cluster?.destroy();
  });

  it("are undone for a path that fails for everyone, unless the user insists", async () => {
    shop.write(files(500));
    assert.match(
      await shop.skep(deploy, 1),
      /for GET \/cgi-bin\/api; `skep deploy --ignore-traffic`/,
    );
    assert.match(
      await shop.skep(`${deploy} --ignore-traffic`),
      /Release 3 of stack shop is serving/,
    );
    await untilApi(500);
  });

  it("do not wait for a database whose host is down, and say that it is", async () => {
    paths = ["/cgi-bin/api"];
    await must(cluster.workers[0], "the worker").host.die();
    const isDown = async () => /shop_db .*runs 0 of 1/.test((await shop.run("status")).stdout);
    await until("the loss of the database", 180_000, isDown, 3_000);
    shop.write(files(201));
    assert.match(
      await shop.skep(`${deploy} web`, 1),
      /Release 4 of stack shop is deployed, but not serving:\nservice shop_db .*\nThat was broken before/,
    );
    await untilApi(201);
  });

  it("leave that database out with --no-deps, and stay although an old tab fails", async () => {
    shop.write(files(501, 2));
    await shop.skep(`${deploy} --no-deps web`);
    const { Services } = await shop.untilRelease(5, ({ State }) => State === "deployed");
    assert.deepEqual(
      Services.map(({ Name, Action }) => `${Name} ${Action}`),
      ["shop_web update", "shop_db keep"],
    );
    await untilApi(501);
  });
});
