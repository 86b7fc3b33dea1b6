import assert from "node:assert/strict";
import { parseRoute, routeOptions } from "../../../../../../src/api/syntax/routes/route-text.ts";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { systemRandom } from "../../../../../../src/base/random.ts";
import type { RouteCount } from "../../../../../../src/gen/skep/RouteCount.ts";
import { ClusterMetrics } from "../../../../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { boundsReconciler } from "../../../../../../src/platform/monitoring/manager/metrics/latency/bounds-reconciler.ts";
import {
  initialErrorRateState,
  nextErrorRateState,
} from "../../../../../../src/platform/monitoring/manager/metrics/latency/failing.ts";
import { histogramBoundsMs } from "../../../../../../src/platform/monitoring/manager/metrics/latency/route-record.ts";
import {
  initialSlowness,
  nextSlowness,
  type Step,
} from "../../../../../../src/platform/monitoring/manager/metrics/latency/slowness.ts";
import type { Reading } from "../../../../../../src/platform/monitoring/manager/metrics/reading.ts";
import { routeThresholdProblems } from "../../../../../../src/platform/problems/manager/detection/site-problems.ts";
import { bucketOf } from "../../../../../../src/platform/sites/model/latency-buckets.ts";
import {
  addOutcomes,
  noOutcomes,
} from "../../../../../../src/platform/sites/model/route-outcomes.ts";
import { ReconcileLoop } from "../../../../../../src/store/reconcile-loop.ts";
import { aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";

describe("a bucket of latency", () => {
  it("ends at most 5% above its latencies, and at each exported bound", () => {
    for (let ms = 0; ms < 3_600_000; ms += 1 + Math.floor(ms / 300)) {
      const end = bucketOf(ms);
      assert.ok(end >= ms && end <= 1.05 * ms && bucketOf(end) === end, `${ms}: ${end}`);
    }
    assert.deepEqual(histogramBoundsMs.map(bucketOf), histogramBoundsMs);
  });
});

describe("the option slow", () => {
  it("takes one duration", () => {
    assert.deepEqual(routeOptions(parseRoute("a.test:80,slow=1.5s")), ["slow=1500ms"]);
    for (const rest of ["", "=", "=500", "=0", "=1us", "=-1s", "=2h", "=1s,slow=2s"])
      assert.throws(() => parseRoute(`a.test:80,slow${rest}`), /such as slow=500ms/);
    assert.throws(() => parseRoute("a.test,redirect=b.test,slow=1s"), /remove slow/);
  });
});

describe("whether a route is slow", () => {
  const steps = (length: number, timely: number, late = 0, overdue = 0): Step[] =>
    Array.from({ length }, () => ({ timely, late, overdue }));
  const times = (length: number, ...parts: Step[][]) => Array.from({ length }, () => parts).flat(2);
  const slow = steps(4, 0, 100);
  /** The steps of 10 s, and the seconds at which the problem begins and ends. */
  const rows: Record<string, [Step[][], number[]]> = {
    "4% late": [[steps(500, 96, 4)], []],
    "7% late": [[steps(500, 93, 7)], [40]],
    "a stall of 20 s in each minute": [[times(30, steps(2, 0, 100), steps(4, 100))], []],
    "a recovery": [
      [slow, steps(50, 100)],
      [40, 160],
    ],
    "a recovery to just within the bound": [
      [slow, steps(100, 96, 4)],
      [40, 940],
    ],
    "hovering around the bound": [[slow, times(100, steps(6, 97, 3), steps(6, 93, 7))], [40]],
    "a late request every five minutes": [[times(20, steps(29, 0), steps(1, 0, 1))], [1_500]],
    "one late request in 30 on a quiet site": [[times(50, steps(29, 1), steps(1, 0, 1))], []],
    "a late request every two hours": [[times(9, steps(720, 0), steps(1, 0, 1))], []],
    "the recovery of a quiet site": [
      [slow, times(30, steps(5, 0), steps(1, 1))],
      [40, 940],
    ],
    "no more visitors": [
      [slow, steps(400, 0)],
      [40, 3_640],
    ],
    "requests that hang, and no others": [[steps(1, 0, 3, 3), steps(500, 0, 0, 3)], [40]],
    "one request that hangs": [[steps(1, 0, 1, 1), steps(500, 0, 0, 1)], []],
  };
  for (const [name, [given, want]] of Object.entries(rows)) {
    it(`judges ${name}`, () => {
      let state = initialSlowness;
      const changes = given.flat().flatMap((step, index) => {
        const before = state;
        state = nextSlowness(before, step);
        return Boolean(state.isSlow) === Boolean(before.isSlow) ? [] : 10 * (index + 1);
      });
      assert.deepEqual(changes, want);
    });
  }
});

describe("the option errors", () => {
  it("takes one share, or off", () => {
    for (const option of ["errors=0.5%", "errors=20%", "errors=off"])
      assert.deepEqual(routeOptions(parseRoute(`a.test:80,${option}`)), [option]);
    for (const rest of ["", "=", "=5", "=0%", "=-1%", "=100%", "=1%,errors=off"])
      assert.throws(() => parseRoute(`a.test:80,errors${rest}`), /such as errors=20%/);
    assert.throws(() => parseRoute("a.test,redirect=b.test,errors=off"), /remove errors/);
  });
});

describe("whether a route is failing", () => {
  const steps = (length: number, good: number, failed = 0, clients = 10) =>
    Array.from({ length }, () => ({ good, failed, clients }));
  const times = (length: number, ...parts: ReturnType<typeof steps>[]) =>
    Array.from({ length }, () => parts).flat(2);
  const failing = steps(7, 4, 11);
  /** The steps of 10 s, and the seconds at which the problem begins and ends. */
  const rows: Record<string, [ReturnType<typeof steps>[], number[]]> = {
    "three quarters for ten minutes": [
      [steps(60, 4, 11), steps(60, 15)],
      [70, 660],
    ],
    "4%": [[steps(500, 96, 4)], []],
    "8%": [[steps(500, 92, 8)], [70]],
    "two clients": [[steps(500, 4, 50, 2)], []],
    "three clients": [[steps(500, 4, 12, 3)], [70]],
    "a restart of a minute": [[steps(6, 0, 100), steps(100, 99, 1)], []],
    "20 s of each minute": [[times(30, steps(2, 0, 100), steps(4, 100))], [190]],
    "a quiet site": [[times(50, steps(2, 0), steps(1, 0, 1))], [300]],
    "hovering around the bound": [[failing, times(50, steps(6, 97, 3), steps(6, 93, 7))], [70]],
    "no more visitors": [
      [failing, steps(100, 0)],
      [70, 670],
    ],
    "one client that goes on": [
      [failing, steps(100, 9, 5, 1)],
      [70, 670],
    ],
  };
  for (const [name, [given, want]] of Object.entries(rows)) {
    it(`judges ${name}`, () => {
      let [state, turn] = [initialErrorRateState, 0];
      const changes = given.flat().flatMap(({ good, failed, clients }, index) => {
        const [before, step] = [state, { ...noOutcomes(), good }];
        for (const end = turn + failed; turn < end; turn += 1)
          addOutcomes(step, { good: 0, failed: 1, byClient: { [turn % clients]: 1 } });
        state = nextErrorRateState(before, step, 5, 10_000);
        return Boolean(state.percent) === Boolean(before.percent) ? [] : 10 * (index + 1);
      });
      assert.deepEqual(changes, want);
    });
  }
});

describe("the leader's records of routes", () => {
  let memory: MemoryStore;
  let metrics: ClusterMetrics;
  let loop: ReconcileLoop;

  const specWith = (routes: string) =>
    aServiceSpec({ annotations: { name: "web", labels: { "skep.routes": routes } } });
  const service = () => must(memory.store.view().get("service", "service1"), "the service");
  const problems = () => routeThresholdProblems(service()).map(({ id }) => id);
  const count = (route: string, requests: number, ms: number): RouteCount => ({
    serviceId: "service1",
    route,
    requests,
    errors: 0,
    bucketMs: [ms],
    bucketRequests: [requests],
    latencySumMs: requests * ms,
    timely: ms > 500 ? 0 : requests,
    late: ms > 500 ? requests : 0,
    overdue: 0,
  });
  const run = async (seconds: number, byNode: Record<string, RouteCount[]> = {}) => {
    for (let n = 0; n < seconds; n += 1) {
      await memory.clock.advance(1_000);
      for (const [id, routes] of Object.entries(byNode))
        metrics.traffic.report(id, { durationMs: 1_000, routes });
    }
  };
  const lead = () => {
    metrics = new ClusterMetrics(memory);
    loop = new ReconcileLoop(boundsReconciler(metrics.traffic.routes), {
      ...memory,
      random: systemRandom,
      log: silentLogger,
    });
    loop.start();
  };
  const resign = async () => {
    metrics.stop();
    await loop.stop();
  };

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("node", aNode(), aNode({ id: "node2" }));
    memory.seed(
      "service",
      aService({ spec: specWith("a.test:80,slow=500ms;a.test/api:80;b.test:80") }),
    );
    lead();
  });
  afterEach(resign);

  it("have the percentiles of all nodes' requests together, for a minute", async () => {
    let readings: readonly Reading[] = [];
    metrics.onReadings((all) => {
      readings = all;
    });
    const valuesOf = (name: string) =>
      readings.find(({ subject }) => subject.name === name)?.values;
    await run(20, {
      node1: [count("a.test", 90, 10), count("a.test/api", 200, 20), count("unknown.test", 900, 1)],
      node2: [count("a.test", 8, 100), count("a.test", 2, 2_000), count("b.test", 1, Number.NaN)],
    });
    assert.deepEqual(valuesOf("a.test"), {
      requests: 100,
      errors: 0,
      latency: 57,
      p50: 10,
      p95: 100,
      p99: 2_000,
    });
    assert.deepEqual([valuesOf("web")?.p50, valuesOf("web")?.p99], [20, 100]);
    assert.deepEqual(valuesOf("b.test"), { requests: 0, errors: 0 });
    await run(70);
    assert.deepEqual(valuesOf("a.test"), { requests: 0, errors: 0 });
    const { timed, within } = metrics.traffic.routes.totalsOf("service1", "a.test");
    assert.deepEqual(
      [timed, ...within.slice(0, 5), within.at(-1)],
      [2_000, 0, 1_800, 1_800, 1_800, 1_960, 2_000],
    );
  });

  it("keep a slow route's problem through an election, until it is fast", async () => {
    await run(50, { node1: [count("a.test", 5, 900), count("a.test/api", 5, 900)] });
    await resign();
    lead();
    await run(300);
    assert.deepEqual(problems(), ["service/web/slow:a.test"]);
    await run(140, { node1: [count("a.test", 5, 10)] });
    assert.deepEqual(problems(), []);
  });

  const failingAt = (...clients: string[]) =>
    Object.fromEntries(
      clients.map((client, at) => [
        `node${at + 1}`,
        [
          {
            ...count("b.test", 4, 10),
            outcomes: { good: 2, failed: 2, byClient: { shared: 1, [client]: 1 } },
          },
        ],
      ]),
    );

  it("keep a failing route's problem through an election, until it works", async () => {
    await run(90, failingAt("x", "x"));
    assert.deepEqual(problems(), []);
    await run(90, failingAt("x", "y"));
    await resign();
    lead();
    await run(300);
    assert.match(
      routeThresholdProblems(service())[0]?.text ?? "",
      /b\.test .* is failing: about 50% /,
    );
    assert.equal(memory.proposer.proposals, 1);
    await run(30, {
      node1: [{ ...count("b.test", 9, 10), outcomes: { ...noOutcomes(), good: 9 } }],
    });
    assert.deepEqual(problems(), []);
  });

  for (const [bound, want] of Object.entries({ "1%": 1, "60%": 0, off: 0 })) {
    it(`have ${want} problems after the bound of errors became ${bound}`, async () => {
      await run(90, failingAt("x", "y"));
      assert.equal(problems().length, 1);
      await memory.store.update((tx) =>
        tx.update("service", { ...service(), spec: specWith(`b.test:80,errors=${bound}`) }),
      );
      for (const seconds of [2, 120]) {
        await run(seconds, failingAt("x", "y"));
        assert.equal(problems().length, want);
      }
    });
  }

  for (const [routes, want] of Object.entries({
    "a.test:80,slow=100ms": 1,
    "a.test:80,slow=2s": 0,
    "a.test:80": 0,
    "": 0,
  })) {
    it(`have ${want} problems after the routes became "${routes}"`, async () => {
      await run(50, { node1: [count("a.test", 5, 900)] });
      assert.equal(problems().length, 1);
      const update = memory.store.update((tx) =>
        tx.update("service", { ...service(), spec: specWith(routes) }),
      );
      await run(2);
      await update;
      assert.equal(problems().length, want);
    });
  }
});
