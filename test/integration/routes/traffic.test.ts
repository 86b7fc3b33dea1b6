import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMetricsJson } from "../../../src/api/wire/metrics.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { SiteClient } from "../../support/routes/sites.ts";
import { statusImage } from "../../support/routes/status-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const metricsAddress = "127.0.0.1:9323";

/** Answers each request with the status in $STATUS, and its health check always passes. */
const image = statusImage("answers:1", "status=$STATUS");

describe("the traffic of routes", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let client: SiteClient;
  let load: NodeJS.Timeout | undefined;
  /** The status of each answer since the last `deploy`. */
  let statuses: number[] = [];

  const service = () => getJson<ServiceJson>(node, "/services/shop_web");
  const untilState = (state: string) =>
    until(
      `the state ${state}`,
      waitMs,
      async () => {
        const { UpdateStatus } = await service();
        return UpdateStatus?.State === state && UpdateStatus;
      },
      250,
    );
  const setLoad = (perSecond: number): void => {
    clearInterval(load);
    const visit = () =>
      client.visit("http://shop.test/").then(
        ({ status }) => statuses.push(status),
        () => statuses.push(0),
      );
    if (perSecond > 0) load = setInterval(visit, 1_000 / perSecond);
  };
  const deploy = async (status: number, canary: string): Promise<void> => {
    const web = {
      image: image.tag,
      environment: { STATUS: status },
      routes: ["shop.test:80,http=serve"],
      "x-access-log": true,
      deploy: {
        replicas: 2,
        update_config: { failure_action: "rollback", monitor: "2s", "x-canary": canary },
        rollback_config: { monitor: "0s" },
      },
    };
    const file = join(node.host.stateDir, "stack.json");
    writeFileSync(file, JSON.stringify({ services: { web } }));
    await skep(node, "stack", "deploy", "-d", "-c", file, "shop");
    statuses = [];
  };

  before(async () => {
    const daemonArgs = ["--metrics-addr", metricsAddress];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [image], daemonArgs });
    node = cluster.first;
    // The counts of the worker's proxy must cross the network.
    client = new SiteClient(node.host, must(cluster.workers[0], "the worker"));
    await deploy(200, "off");
    await cluster.converged("shop_web", 2, { timeoutMs: waitMs });
    await client.until("http://shop.test/");
  });

  after(async () => {
    setLoad(0);
    await cluster?.destroy();
  });

  it("is logged, once, also while the daemon is stopped", async () => {
    // Effect of compose: x-access-log
    const logged = (part: string) =>
      until(
        `${part} in the log`,
        waitMs,
        async () => {
          const { stdout } = await node.skep("route", "logs", "shop_web");
          return stdout.includes(part) && stdout;
        },
        500,
      );
    await client.visit('http://shop.test/first?q="', { headers: { "user-agent": 'a "b"\tc' } });
    const line =
      /^shop\.test [\d.]+ - - \[\S+ \+0000\] "GET \/first\?q=#22 HTTP\/1\.1" 200 \d+ "-" "a \\"b\\"\\x09c" \d+ \w{12}$/m;
    assert.match(await logged("/first"), line);
    const worker = must(cluster.workers[0], "the worker");
    await worker.stop();
    await client.visit("http://shop.test/second");
    await worker.start();
    assert.deepEqual((await logged("/second")).match(/\/(first|second)/g), ["/first", "/second"]);
    const found = await node.skep("route", "logs", "-i", "--grep=get /first", "-n1", "shop_web");
    assert.deepEqual(found.stdout.match(/\/(first|second)/g), ["/first"]);
  });

  it("shows in top and in Prometheus", async () => {
    setLoad(25);
    await until(
      "the rate",
      waitMs,
      async () => {
        const { Services } = await getJson<ClusterMetricsJson>(node, "/swarm/metrics");
        return Number(Services[0]?.Traffic?.RequestsPerSecond) > 5;
      },
      500,
    );
    const columns = /REQ\/S +5XX % +LATENCY +P50 +P95 +P99\n.* \d+\.\d +0\.0%( +\d+ms){4}/;
    assert.match(await skep(node, "top"), columns);
    const text = await node.host.exec([
      "busybox",
      "wget",
      "-qO-",
      `http://${metricsAddress}/metrics`,
    ]);
    assert.match(text, /^skep_service_requests_total\{service="shop_web"\} [1-9]\d+$/m);
  });

  it("rolls back a version that answers 500, and Docker's CLI does not call it converged", async () => {
    const flags = ["--env-add=STATUS=500", "--update-parallelism=0", "shop_web"];
    const { stdout } = await node.docker("service", "update", ...flags);
    assert.match(
      stdout,
      /update rolled back because task \w+ answered 5xx for \d+% of \d+ requests/,
    );
    const { Message } = await untilState("rollback_completed");
    assert.match(Message ?? "", /^rollback completed after task \w+ answered 5xx/);
    const errors = (await tasksOf(node, "shop_web")).map(({ Status }) => Status.Err);
    assert.match(errors.join(), /5xx for \d+% of \d+ requests, old tasks for 0%/);
  });

  it("gives a canary only its share", async () => {
    // Effect of compose: update_config.x-canary
    const running = async () =>
      (await tasksOf(node, "shop_web"))
        .filter(({ DesiredState }) => DesiredState === "running")
        .map(({ ID }) => ID)
        .sort((a, b) => a.localeCompare(b));
    const before = await running();
    await deploy(500, "20%");
    await untilState("rollback_completed");
    const failed = statuses.filter((status) => status !== 200).length;
    assert.ok(
      failed >= 10 && failed <= 0.2 * statuses.length + 1,
      `${failed} of ${statuses.length}`,
    );
    assert.deepEqual(await running(), before);
  });

  it("lets a canary without traffic wait for the user", async () => {
    setLoad(0);
    await deploy(204, "20%");
    await until(
      "the canary",
      waitMs,
      async () => /canary gets 20%/.test((await service()).UpdateStatus?.Message ?? ""),
      250,
    );
    assert.match(await skep(node, "service", "resume", "shop_web"), /converged/);
    assert.equal((await client.visit("http://shop.test/")).status, 204);
  });
});
