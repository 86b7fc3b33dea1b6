import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { clusterSeries } from "../../../src/daemon/metrics/cluster-series.ts";
import * as families from "../../../src/daemon/metrics/families.ts";
import { checkMetricsPort } from "../../../src/model/metrics-port.ts";
import { usageAt } from "../../../src/model/usage.ts";
import { ClusterMetrics } from "../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { aNode, aService, aServiceSpec, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";

const annotations = {
  name: "web",
  labels: { "com.docker.stack.namespace": 'a"b\\c\nd', "skep.routes": "shop.test/x:80" },
};
const ofService = String.raw`stack="a\"b\\c\nd",service="web"`;
const ofTask = `${ofService},task="web.1.t1",node="east"`;

function aLeader(tasks = 1) {
  const { store, seed, clock } = createMemoryStore();
  const ids = Array.from({ length: tasks }, (_, index) => `t${index + 1}`);
  seed("node", aNode({ id: "n1", description: { hostname: "east", features: ["routes"] } }));
  seed("service", aService({ id: "s1", spec: aServiceSpec({ annotations }) }));
  const task = { serviceId: "s1", nodeId: "n1", slot: 1, serviceAnnotations: annotations };
  seed("task", ...ids.map((id) => aTask({ ...task, id, status: { state: "RUNNING" } })));
  const metrics = new ClusterMetrics({ store, clock });
  store.subscribe((events) => {
    for (const event of events) metrics.apply(event);
  });
  const usage = usageAt([0.5, 1000, 10, 20, Number.NaN], 0);
  const measure = () =>
    metrics.report(
      "n1",
      ids.map((taskId) => ({ taskId, usage })),
    );
  const page = async (): Promise<string> => {
    let text = "";
    for await (const piece of clusterSeries(metrics, store, clock)) text += piece;
    return text;
  };
  const has = async (...lines: string[]) => {
    const text = await page();
    for (const line of lines) assert.ok(text.includes(`\n${line}\n`), `no ${line} in\n${text}`);
  };
  return { store, clock, metrics, measure, page, has };
}

describe("the swarm's series for Prometheus", () => {
  it("add rates up to counters, escape labels, and leave out what is not measured", async () => {
    const { clock, measure, page, has } = aLeader();
    measure();
    clock.advance(6_000);
    measure();
    await has(
      "# TYPE skep_task_cpu_seconds_total counter",
      `skep_task_cpu_seconds_total{${ofTask}} 5.5`,
      `skep_task_memory_bytes{${ofTask}} 1000`,
      `skep_service_network_transmit_bytes_total{${ofService}} 220`,
      'skep_node_network_receive_bytes_total{node="east",node_id="n1"} 110',
    );
    assert.doesNotMatch(await page(), /NaN|connections_total|skep_host_/);
    clock.advance(60_000);
    assert.doesNotMatch(await page(), /skep_task_memory_bytes/);
    measure();
    await has(`skep_task_cpu_seconds_total{${ofTask}} 8`);
  });

  it("have a histogram for each route, and a service's requests under their former labels", async () => {
    const { metrics, has } = aLeader();
    const count = { requests: 10, errors: 2, latencyMs: 50 };
    const route = {
      serviceId: "s1",
      route: "shop.test/x",
      latencySumMs: 500,
      bucketMs: [10, 410],
      bucketRequests: [9, 1],
    };
    metrics.traffic.report("n1", {
      durationMs: 1_000,
      services: [{ ...count, id: "s1" }],
      tasks: [{ ...count, id: "t1" }],
      routes: [{ ...count, ...route, timely: 0, late: 0, overdue: 0 }],
    });
    const [name, labels] = [
      "skep_route_request_duration_seconds",
      `${ofService},route="shop.test/x"`,
    ];
    await has(
      'skep_service_requests_total{service="web"} 10',
      'skep_service_errors_total{service="web"} 2',
      'skep_service_response_seconds_total{service="web"} 0.5',
      `skep_task_errors_total{${ofTask}} 2`,
      `# TYPE ${name} histogram`,
      `${name}_bucket{${labels},le="0.005"} 0`,
      `${name}_bucket{${labels},le="0.25"} 9`,
      `${name}_bucket{${labels},le="+Inf"} 10`,
      `${name}_sum{${labels}} 0.5`,
    );
  });

  it("end with their task, service and node, while the counters above them stay", async () => {
    const { store, measure, page, has } = aLeader();
    measure();
    const { status } = aTask({ status: { state: "FAILED", memoryKills: 2 } });
    await store.update((tx) => tx.update("task", { ...must(tx.get("task", "t1"), "it"), status }));
    assert.doesNotMatch(await page(), /skep_task_/);
    await has(
      `skep_service_cpu_seconds_total{${ofService}} 2.5`,
      `skep_service_memory_kills_total{${ofService}} 2`,
      `skep_service_restarts_total{${ofService}} 1`,
    );
    await store.update((tx) => tx.remove("service", "s1"));
    assert.doesNotMatch(await page(), /web/);
    await store.update((tx) => tx.remove("node", "n1"));
    assert.equal(await page(), "");
  });

  it("come in small pieces for thousands of tasks, between which other work runs", async () => {
    const { metrics, store, measure } = aLeader(3_000);
    measure();
    let [nowMs, turnAtMs, tasks] = [0, 0, 0];
    const turn = (): void => {
      turnAtMs = nowMs;
      next = setImmediate(turn);
    };
    let next = setImmediate(turn);
    // Each line takes 10 µs by this clock.
    const monotonic = () => {
      nowMs += 0.01;
      assert.ok(nowMs - turnAtMs < 10, "the event loop is held up");
      return nowMs;
    };
    try {
      for await (const piece of clusterSeries(metrics, store, { monotonic })) {
        assert.ok(piece.length < 40_000);
        tasks += piece.split("skep_task_memory_bytes{").length - 1;
      }
    } finally {
      clearImmediate(next);
    }
    assert.equal(tasks, 3_000);
    assert.ok(nowMs > 100);
  });

  it("are all in the manual", () => {
    const manual = readFileSync(join(projectRoot, "docs/reference/metrics.md"), "utf8");
    for (const [name] of Object.values(families).flat())
      assert.ok(manual.includes(`\`${name}\``), name);
  });

  it("are served in a task only at a valid port, and not in the host's network", () => {
    const check = (port: string, target = "n") =>
      checkMetricsPort(
        aServiceSpec({
          task: aTaskSpec({
            container: { labels: { "io.skep.metrics-port": port } },
            networks: [{ target }],
          }),
        }),
      );
    check("9323");
    for (const port of ["", "0", "65536", "true", "0.0.0.0:9323"])
      assert.throws(() => check(port), /give a port/);
    assert.throws(() => check("9323", "host"), /open to all/);
  });

  it("cannot be asked for by a label of the service itself", () => {
    const spec = aServiceSpec({ annotations: { labels: { "io.skep.metrics-port": "9323" } } });
    assert.throws(() => checkMetricsPort(spec), /use --container-label/);
  });
});
