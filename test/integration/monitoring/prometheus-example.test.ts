import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { httpGet, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";
import type { TestImageOptions } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 150_000;
const example = join(projectRoot, "examples/monitoring");

/** Debian's Prometheus, with the entry point, the user and the folder of the image prom/prometheus. */
function prometheusImage(): TestImageOptions {
  const program = "/usr/bin/prometheus";
  const libraries = execFileSync("ldd", [program], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  const file = (name: string, path: string) => ({ name, content: readFileSync(path), mode: 0o755 });
  return {
    tag: "skep-prometheus:1",
    entrypoint: ["/bin/prometheus"],
    user: "nobody",
    workingDir: "/prometheus",
    volumes: ["/prometheus"],
    upper: [
      file("bin/prometheus", program),
      ...libraries.map((path) => file(path.slice(1), path)),
      { name: "prometheus/", type: "directory", uid: 65_534, gid: 65_534, mode: 0o755 },
    ],
  };
}

describe("examples/monitoring", function () {
  this.timeout(300_000);
  this.bail(true);
  let cluster: TestCluster;
  let prometheusPid: number;

  const ask = async (path: string) =>
    JSON.parse(await httpGet(prometheusPid, `http://127.0.0.1:9090/api/v1/${path}`)).data;
  const holds = (query: string) =>
    until(
      query,
      waitMs,
      async () => {
        const data = await ask(`query?query=${encodeURIComponent(query)}`).catch(() => undefined);
        return data?.result.length > 0;
      },
      1000,
    );
  const leaderPage = async () => {
    const [task] = await cluster.containersOf("monitoring_skepd", [cluster.first]);
    return await httpGet(
      must(task, "the leader's task").pid,
      "http://127.0.0.1:9323/metrics",
    ).catch(() => "");
  };

  before(async () => {
    const image = prometheusImage();
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage, image] });
    await cluster.heartbeatEvery("20s");
    const flags =
      "service create -d --name leak --limit-memory 16M --route leak.test:80 --stop-signal KILL";
    const script =
      "httpd -h /etc; for i in $(seq 200); do sleep 4; dd if=/dev/zero of=/dev/null bs=64M count=1; done";
    await skep(cluster.first, ...flags.split(" "), scriptImage.tag, "sh", "-c", script);
    const folder = tempFolder("monitoring");
    cpSync(example, folder, { recursive: true });
    writeFiles(folder, {
      ".env": `PROMETHEUS_IMAGE=${image.tag}\nBUSYBOX_IMAGE=${scriptImage.tag}\n`,
    });
    await skep(cluster.first, "deploy", "--file", join(folder, "compose.yaml"));
    prometheusPid = must((await cluster.containersOf("monitoring_prometheus"))[0], "its task").pid;
  });
  after(() => cluster?.destroy());

  it("scrapes every node, though no host has a port for it", async () => {
    const { ip } = cluster.first.host;
    const outside = must(cluster.workers[0], "the worker").host;
    const curl = `curl -fkm3 --noproxy * --resolve leak.test:443:${ip} https://leak.test/group`;
    await until("the route", waitMs, () => outside.exec(curl.split(" ")).catch(() => false), 500);
    await holds('sum(up{job="skep"}) == 2');
    for (const port of [9323, 9090])
      await assert.rejects(httpGet(outside, `http://${ip}:${port}/metrics`), /connect/);
  });

  it("has the tasks, hosts, volumes and latencies", async () => {
    await holds(
      'skep_task_cpu_seconds_total{stack="monitoring",service="monitoring_prometheus"} > 0',
    );
    await holds("count(skep_host_memory_used_bytes > 1e6) == 2");
    await holds('skep_volume_size_bytes{volume="monitoring_data",stack="monitoring"}');
    await holds(
      'histogram_quantile(0.5, skep_route_request_duration_seconds_bucket{route="leak.test"}) > 0',
    );
  });

  it("fires a rule, and has the series of all the others", async () => {
    await holds('ALERTS{alertname="KilledForMemory",service="leak",alertstate="firing"}');
    const rules = readFileSync(join(example, "prometheus/rules.yml"), "utf8");
    for (const [name] of rules.matchAll(/(?<=\()(skep|swarm)_\w+/g)) await holds(name);
    const { groups } = await ask("rules");
    for (const { name, health } of groups[0].rules) assert.equal(health, "ok", name);
  });

  it("reads a page that promtool accepts, and that forgets a removed service", async () => {
    const input = await until("the page", waitMs, async () => (await leaderPage()) || undefined);
    execFileSync("promtool", ["check", "metrics"], { input });
    await skep(cluster.first, "service", "rm", "leak");
    await until(
      "the end of its series",
      waitMs,
      async () => {
        const page = await leaderPage();
        return page.includes("skep_task_") && !page.includes("leak");
      },
      500,
    );
  });

  it("gets its page again after a restart of the daemon", async () => {
    await cluster.first.restartAs(projectRoot);
    await until("the page", waitMs, async () => (await leaderPage()).includes("skep_node_up"), 500);
  });
});
