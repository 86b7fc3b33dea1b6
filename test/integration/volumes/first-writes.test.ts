import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { skep, sorted, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const serve = "mkdir -p /www; echo ok >/www/index.html; httpd -f -p 80 -h /www & wait";
const images = Object.entries({
  stateless: `trap 'exit 0' TERM; ${serve}`,
  // /memory stands for the state of a program that loads at its start, and saves only when it stops.
  saver: `cat /data/state >/memory; trap 'cp /memory /data/state; exit 0' TERM; ${serve}`,
}).map(([name, script]) => ({ tag: `${name}:1`, cmd: ["sh", "-c", script], volumes: ["/data"] }));
const deploy =
  "{ update_config: { monitor: 1s }, restart_policy: { delay: 200ms }, placement: { constraints: [node.role==worker] } }";
const composeFile = (services: Record<string, string>) =>
  `services:\n${Object.entries(services)
    .map(([name, fields]) => `  ${name}: { ${fields}, deploy: ${deploy} }\n`)
    .join("")}`;

describe("the first write to an anonymous volume or a project file", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let shop: DeployProject;

  beforeEach(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images });
    await cluster.heartbeatEvery("3s");
    shop = new DeployProject(cluster.first, "shop", { "app.conf": "project;" });
  });
  afterEach(() => cluster?.destroy());

  const worker = (host: "h2" | "h3") => must(cluster.workers[host === "h2" ? 0 : 1], host);
  const eventually = (what: string, check: () => Promise<boolean>) =>
    until(what, waitMs, () => check().catch(() => false), 500);
  async function pathIn(service: string, host: "h2" | "h3", path: string): Promise<string> {
    const [container] = await cluster.containersOf(`shop_${service}`, [worker(host)]);
    return `/proc/${must(container, service).pid}/root${path}`;
  }
  const untilReads = (service: string, host: "h2" | "h3", path: string, text: string) =>
    eventually(
      `"${text}" in ${service} on ${host}`,
      async () => readFileSync(await pathIn(service, host, path), "utf8") === text,
    );
  async function deployAvoiding(host: string, services: Record<string, string>): Promise<void> {
    shop.write({ "compose.yaml": composeFile(services) });
    await shop.skep(`node update --availability pause ${host}`);
    await shop.skep("deploy --resolve-image never");
    await shop.skep(`node update --availability active ${host}`);
  }
  const status = async () => (await shop.run("status")).stdout;
  async function followAdvice(command: RegExp): Promise<void> {
    await shop.skep(
      await until("the problem", waitMs, async () => command.exec(await status())?.[1], 500),
    );
    await eventually("its end", async () => !(await status()).includes("diverged"));
  }

  it("reaches the next task if it comes at the stop, and costs a stateless service no request", async () => {
    const routed = (image: string, name: string) =>
      `image: "${image}:1", x-routes: ["${name}.test:80,http=serve"]`;
    const services = {
      web: routed("stateless", "web"),
      updated: routed("saver", "updated"),
      drained: routed("saver", "drained"),
      internal: 'image: "saver:1"',
    };
    const savers = ["updated", "drained", "internal"];
    await deployAvoiding("h3", services);
    for (const name of savers) appendFileSync(await pathIn(name, "h2", "/memory"), name);
    const outside = await cluster.network.addHost();
    await new SiteClient(outside, cluster.first).until("http://web.test/");
    const load = startRequestLoad(
      `/run/netns/${outside.name}`,
      `http://${cluster.first.host.ip}/`,
      5,
      300,
      "web.test",
    );
    try {
      const edit = ", environment: [VERSION=2]";
      shop.write({
        "compose.yaml": composeFile({
          ...services,
          web: services.web + edit,
          updated: services.updated + edit,
        }),
      });
      await shop.skep("deploy --resolve-image never");
      await untilReads("updated", "h2", "/memory", "updated");
      await shop.skep("node drain --wait h2");
      for (const name of savers) await untilReads(name, "h3", "/memory", name);
    } finally {
      assertAllAnswered(await load.stop());
    }
    // Only the task that started first on another node has saved a state of its own.
    await followAdvice(/shop_drained has diverged.*"skep (volume rm [^"]+)"/s);
  });

  it("is reported if it happens on both sides of a partition", async () => {
    await deployAvoiding("h3", { app: 'image: "stateless:1"' });
    await worker("h2").host.partition();
    appendFileSync(await pathIn("app", "h2", "/data/rows"), "original");
    await untilReads("app", "h3", "/www/index.html", "ok\n");
    appendFileSync(await pathIn("app", "h3", "/data/rows"), "replacement");
    await eventually("the volume", async () =>
      /shop_app-data.* h3 /.test(await shop.skep("volume ls --cluster")),
    );
    await worker("h2").host.heal();
    await followAdvice(/"skep (volume use [^"]+)"/);
    await untilReads("app", "h2", "/data/rows", "original");
    assert.match(await shop.skep("volume ls --cluster"), /on h3, .*set aside/);
  });

  it("brings together the services that mount the file, which are independent until then", async () => {
    const mounting = (path: string, uid: number) =>
      `image: "stateless:1", command: sleep 999, stop_signal: SIGKILL, user: "${uid}", volumes: ["./app.conf:${path}"]`;
    const pair = { a: mounting("/a.conf", 1000), b: mounting("/b.conf", 1001) };
    await deployAvoiding("h2", pair);
    await worker("h3").host.die();
    for (const name of ["a", "b"]) await untilReads(name, "h2", `/${name}.conf`, "project;");
    await worker("h3").host.boot();
    await worker("h3").start();
    await deployAvoiding("h2", { ...pair, c: mounting("/c.conf", 0) });
    await untilReads("c", "h3", "/c.conf", "project;");

    for (const name of ["a", "b"])
      await skep(
        cluster.first,
        "service",
        "exec",
        `shop_${name}`,
        "sh",
        "-c",
        `printf ${name} >>/${name}.conf`,
      );
    const untilShared = async (host: "h2" | "h3") => {
      for (const name of ["a", "b", "c"])
        await untilReads(name, host, `/${name}.conf`, "project;ab");
    };
    await untilShared("h2");
    await shop.skep("service scale shop_b=2");
    await shop.skep("node drain --wait h2");
    await untilShared("h3");
    assert.doesNotMatch(await status(), /diverged/);
    await shop.skep("stack rm shop");
    await shop.skep("deploy --resolve-image never");
    await untilShared("h3");
  });
});

describe("anonymous volumes and project files of 0.6.0", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  after(() => cluster?.destroy());

  it("keep their tasks and their separate data in an upgrade", async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images,
      build: await releasedBuild("0.6.0"),
    });
    const writer = 'image: "stateless:1", volumes: ["./app.conf:/app.conf"]';
    const services = {
      a: writer,
      b: writer,
      db: 'image: "stateless:1", labels: [skep.database=true]',
    };
    const shop = new DeployProject(cluster.first, "shop", {
      "app.conf": "project;",
      "compose.yaml": composeFile(services).replaceAll("==worker", "==manager"),
    });
    const taskIds = async () => sorted((await shop.tasks()).map(({ ID }) => ID));
    await shop.skep("deploy --resolve-image never");
    for (const name of ["a", "b"])
      await skep(
        cluster.first,
        "service",
        "exec",
        `shop_${name}`,
        "sh",
        "-c",
        `printf ${name} >>/app.conf`,
      );
    const before = await taskIds();
    await upgradeStopped(cluster);
    await until(
      "the database's volume",
      waitMs,
      async () => (await shop.run("volume ls --cluster")).stdout.includes("shop_db-data"),
      500,
    );
    await shop.skep("deploy --resolve-image never");
    assert.deepEqual(await taskIds(), before);
    for (const name of ["a", "b"]) {
      await shop.skep(`service restart shop_${name}`);
      assert.equal(await shop.skep(`service exec shop_${name} cat /app.conf`), `project;${name}`);
    }
  });
});
