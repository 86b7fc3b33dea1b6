import assert from "node:assert/strict";
import type { TrafficCount } from "../../../../../../src/gen/skep/TrafficCount.ts";
import { ClusterMetrics } from "../../../../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { currentRows } from "../../../../../../src/platform/monitoring/manager/metrics/current-rows.ts";
import { clusterMetricsJson } from "../../../../../../src/rest/translate/cluster/metrics.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { aUsage } from "../../../../../support/fakes/usage.ts";
import { recordedMeans } from "../../../../../support/history/recorded-means.ts";

describe("the leader's records of traffic", () => {
  let memory: MemoryStore;
  let metrics: ClusterMetrics;

  const count = (id: string, requests: number, errors = 0, latencyMs = 0): TrafficCount => {
    return { id, requests, errors, latencyMs };
  };
  const current = async () =>
    clusterMetricsJson(await currentRows(metrics, { serviceId: "", nodeId: "" }, true));

  beforeEach(() => {
    memory = createMemoryStore();
    const annotations = { name: "web", labels: { "skep.routes": "shop.test:80" } };
    const plain = aServiceSpec({ annotations: { name: "plain" } });
    memory.seed("node", aNode(), aNode({ id: "node2" }));
    memory.seed(
      "service",
      aService({ spec: aServiceSpec({ annotations }) }),
      aService({ id: "other", spec: plain }),
    );
    memory.seed("task", aTask({ id: "a", nodeId: "node1", status: { state: "RUNNING" } }));
    metrics = new ClusterMetrics(memory);
  });
  afterEach(() => metrics.stop());

  it("add up the nodes, whenever their reports arrive", async () => {
    assert.equal((await current()).Services[0]?.Traffic, undefined);
    metrics.report("node1", [{ taskId: "a", usage: aUsage() }]);
    const means = recordedMeans(metrics, memory);
    for (let tick = 1; tick <= 40; tick += 1) {
      await memory.clock.advance(700);
      const services = [count("service1", 7, 7, 40)];
      metrics.traffic.report("node1", { durationMs: 700, services, tasks: [count("a", 7)] });
      if (tick % 2 > 0) continue;
      const more = [count("service1", 42, 0, 20)];
      metrics.traffic.report("node2", { durationMs: 1_400, services: more, tasks: [] });
    }
    const { Services, Tasks } = await current();
    assert.deepEqual(
      Services.map(({ Traffic }) => Traffic),
      [{ RequestsPerSecond: 40, ErrorsPerSecond: 10, LatencyMs: 25 }, undefined],
    );
    assert.equal(Tasks[0]?.Traffic?.RequestsPerSecond, 10);
    assert.equal(metrics.traffic.totalsOf("service1").requests, 1_120);
    const history = await means("service1");
    assert.equal(history.Traffic?.RequestsPerSecond.at(-1), 40);
    await memory.clock.advance(9_000);
    const idle = { RequestsPerSecond: 0, ErrorsPerSecond: 0, LatencyMs: null };
    assert.deepEqual((await current()).Services[0]?.Traffic, idle);
  });

  it("ignore what cannot be true", () => {
    const wrong = [count("a", 1, 2), count("a", 1, 0, Number.NaN), count("unknown", 1)];
    metrics.traffic.report("node1", { durationMs: 1_000, services: wrong, tasks: wrong });
    metrics.traffic.report("node1", { durationMs: 0, services: [], tasks: [count("a", 1)] });
    metrics.traffic.report("gone", { durationMs: 1_000, services: [], tasks: [count("a", 1)] });
    assert.deepEqual(
      [metrics.traffic.secondsOf("a"), metrics.traffic.secondsOf("unknown")],
      [[], []],
    );
  });
});
