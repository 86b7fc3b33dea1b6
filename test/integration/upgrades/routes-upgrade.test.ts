import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { failed, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";
import { proxyPids, SiteClient, siteImage, siteMounts } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const forwarded = { headers: { "x-forwarded-for": "192.0.2.1", "x-forwarded-proto": "https" } };
const large = { headers: { cookie: "x".repeat(30_000) } };

describe("a proxy that 0.3.0 has started", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let outside: TestHost;
  let client: SiteClient;
  let shared: string;
  let silent: Socket;

  before(async () => {
    const build = await releasedBuild("0.3.0");
    cluster = await TestCluster.create({ managers: 1, images: [siteImage], build });
    await cluster.heartbeatEvery("60s");
    node = cluster.first;
    outside = await cluster.network.addHost();
    client = new SiteClient(outside, node);
    shared = join(outside.stateDir, "shared");
    const flags = [
      "--route=shop.test:8000",
      "--constraint=node.role==manager",
      "--stop-drain-period=1h",
    ];
    await skep(
      node,
      "service",
      "create",
      "-d",
      "--name=web",
      ...flags,
      ...siteMounts(shared),
      "skep-site:1",
    );
    await client.until("https://shop.test/");
  });

  after(() => cluster?.destroy());

  /** What curl writes for a request. */
  const curl = (format: string, ...args: string[]) => {
    const flags = [
      "-sk",
      "--noproxy",
      "*",
      "-o/dev/null",
      `-w${format}`,
      "--connect-to",
      `::${node.host.ip}:`,
    ];
    return outside.exec(["curl", ...flags, ...args]).catch(() => "failed");
  };
  const crash = async () => {
    writeFileSync(join(shared, "posts"), "");
    const status = await curl("%{http_code}", "-da=1", "https://shop.test/crash");
    return { status, runs: readFileSync(join(shared, "posts"), "utf8").split("\n").length - 1 };
  };

  it("keeps its connections through the upgrade, and then runs a POST once", async () => {
    assert.ok((await crash()).runs > 1, "0.3.0 has the fault");
    const [master] = proxyPids(node);
    const socket = await client.websocket("https://shop.test/");
    await upgradeStopped(cluster);
    await client.until("https://unknown.test/", 404);
    await socket.echo();
    socket.close();
    await until("the end of the former worker", waitMs, () => proxyPids(node).length === 2);
    assert.deepEqual(await crash(), { status: "502", runs: 1 });
    assert.equal(proxyPids(node)[0], master);
  });

  it("takes trusted proxies and larger headers, and gives them up", async () => {
    const update = (list: string, size: string) =>
      node.skep(
        "swarm",
        "update",
        `--route-trusted-proxies=${list}`,
        `--route-max-header-size=${size}`,
      );
    assert.match(
      failed("update", await update("10.0.0.1\nbackend x", "32k")),
      /"backend": give the addresses/,
    );
    const list = Array.from({ length: 499 }, (_, index) => `2001:db8:${index}::/48\r\n`).join("");
    assert.equal((await update(list + outside.ip, "32k")).exitCode, 0);
    const { body } = await client.until("http://shop.test/headers", 200, forwarded);
    assert.equal(JSON.parse(body).headers["x-forwarded-for"], "192.0.2.1");
    await client.until("https://shop.test/", 200, large);
    await update("off", "default");
    await client.until("http://shop.test/", 308, forwarded);
    await client.until("https://shop.test/", 400, large);
  });

  it("turns HTTP/2 off for a host, and on again", async () => {
    for (const [option, version] of [
      ["off", "1.1"],
      ["on", "2"],
    ]) {
      await skep(
        node,
        "service",
        "update",
        "-d",
        `--route-add=shop.test:8000,http2=${option}`,
        "web",
      );
      await until(
        `HTTP/${version}`,
        waitMs,
        async () => (await curl("%{http_version}", "https://shop.test/")) === version,
      );
    }
  });

  it("lets a stream that pauses finish before its task stops, and waits for no idle client", async () => {
    await until("the end of former workers", waitMs, () => proxyPids(node).length === 2);
    silent = connectFrom(`/run/netns/${outside.name}`, node.host.ip, 443)
      .on("error", () => {})
      .resume();
    const headers = { connection: "keep-alive" };
    const [answer] = await once(
      client.begin("https://shop.test/pause", { headers }).end(),
      "response",
    );
    const [pieces] = await Promise.all([
      answer.toArray(),
      skep(node, "service", "scale", "-d", "web=0"),
    ]);
    assert.equal(Buffer.concat(pieces).toString(), "first, last");
    await until("the task's end", waitMs, async () =>
      (await tasksOf(node, "web")).every(({ Status }) => Status.State !== "running"),
    );
  });

  it("ends a connection that has been silent since then", async () => {
    await until("its end", waitMs, () => silent.closed);
  });
});
