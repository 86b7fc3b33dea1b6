import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { silentLogger } from "../../src/base/log.ts";
import type { Node } from "../../src/gen/skep/Node.ts";
import type { Problem } from "../../src/gen/skep/Problem.ts";
import { featureNames } from "../../src/model/features/features.ts";
import { boundsReconciler } from "../../src/platform/monitoring/manager/metrics/latency/bounds-reconciler.ts";
import { RouteRecords } from "../../src/platform/monitoring/manager/metrics/latency/route-records.ts";
import { PressureTracker } from "../../src/platform/monitoring/worker/metrics/pressure-tracker.ts";
import type { ConditionObservations } from "../../src/platform/problems/manager/alerts/plan-message.ts";
import { observe, planMessage } from "../../src/platform/problems/manager/alerts/plan-message.ts";
import { listProblems } from "../../src/platform/problems/manager/detection/find-problems.ts";
import { readEnded } from "../../src/platform/sites/worker/traffic/requests/read-requests.ts";
import { RouteCounts } from "../../src/platform/sites/worker/traffic/requests/route-counts.ts";
import { aNode, aService, aServiceSpec, aTask } from "../support/fakes/builders.ts";
import { createMemoryStore } from "../support/fakes/memory-proposer.ts";
import { tempFolder } from "../support/folders.ts";
import { seededRandom } from "../support/seeded-random.ts";

// Times are seconds.
const [minute, hour, day] = [60, 3_600, 86_400];
const step = 10;
/** Whether `at` lies in something that begins at `from`, and again after each `period`. */
const during = (at: number, period: number, from: number, length: number) =>
  at >= from && (at - from) % period < length;
const isDeploying = (at: number) => during(at, 8 * hour, 3 * hour, 40);
/** The first deploy fetches eight images one after the other, and each later one fetches one. */
const isPulling = (at: number) =>
  (at < 8 * minute && at % minute === step) || during(at, 8 * hour, 3 * hour, step);
/** The ends of the proxy's lines. */
const ends = {
  good: "200 -- 0 0 0 30 30",
  error: "500 -- 0 0 0 5 5",
  noTask: "503 SC 0 -1 -1 -1 0",
  impatient: "400 CH 0 0 0 -1 300",
  poll: "200 -- 0 0 0 25000 25000",
  leftPoll: "400 CH 0 0 0 -1 9000",
};

/** Visitors by day and night, with rare errors, long polls, an old tab, a scanner, and deploys that stop first. */
function* requestsAt(
  at: number,
  chance: () => number,
  errorShare: number,
): Generator<[client: number, path: string, end: string]> {
  const visitor = () => Math.floor(200 * chance());
  const end = () =>
    chance() < errorShare ? ends.error : chance() < 0.05 ? ends.impatient : ends.good;
  const visits = during(at, day, 8 * hour, 12 * hour) ? 4 : Number(chance() < 0.2);
  for (let n = 0; n < visits; n += 1) yield [visitor(), "/", isDeploying(at) ? ends.noTask : end()];
  if (chance() < 0.5) yield [visitor(), "/poll", chance() < 0.3 ? ends.leftPoll : ends.poll];
  if (during(at, day, 11 * hour, 5 * hour)) yield [201, "/old", ends.error];
  if (during(at, day, hour, 10 * minute))
    for (let n = 0; n < 20; n += 1) yield [202, "/wp-admin", ends.error];
}

/** The GB that a step adds: images that go each night, a database, and its nightly dump. */
function growthAt(at: number): number {
  const dump = during(at, day, 2 * hour, 20 * minute)
    ? 1 / 120
    : -Number(during(at, day, 4 * hour, step));
  return (
    (isPulling(at) ? 0.8 : 0) - (during(at, day, day, step) ? 2.4 : 0) + dump + (0.2 * step) / day
  );
}

/** Feeds a host and a site to the code that judges them, and returns the kinds of the problems that alert. */
async function alertsOf(
  seconds: number,
  trouble = { errorShare: 0, leakGb: 0 },
): Promise<string[]> {
  const memory = createMemoryStore();
  const { store, clock } = memory;
  const random = seededRandom(1);
  const spec = aServiceSpec({
    annotations: { name: "web", labels: { "skep.routes": "a.test:80" } },
  });
  memory.seed("node", aNode({ description: { hostname: "host1", features: [...featureNames] } }));
  memory.seed("service", aService({ spec }));
  memory.seed("task", {
    ...aTask({ id: "a", nodeId: "node1", status: { state: "RUNNING" } }),
    spec: spec.task,
  });
  const route = { serviceId: "service1", route: "a.test", slowMs: undefined };
  const counts = new RouteCounts();
  const host = new PressureTracker(join(tempFolder("week"), "strains"), {
    ignoredStrains: [],
    disk: { runIfHealthy: (work) => work() },
    clock,
    log: silentLogger,
  });
  let [records, usedGb] = [new RouteRecords(memory), 20];
  let measuredAt = -step;
  let observations: ConditionObservations = new Map();
  const told: Problem[] = [];
  const changeNode = (change: (node: Node) => Partial<Node>) =>
    store.update((tx) => {
      const node = must(tx.get("node", "node1"), "the node");
      tx.update("node", { ...node, ...change(node) });
    });

  const serve = async (at: number) => {
    for (const [client, path, end] of requestsAt(
      at,
      () => random.float(),
      0.005 + trouble.errorShare,
    )) {
      const line = `a.test,${clock.now()},1:1,1,192.0.2.${client},GET,${Buffer.from(path).toString("base64url")} ${end}`;
      counts.addEnded(route, must(readEnded(line), line));
    }
    records.report("node1", counts.take().flat(), 1_000 * step);
    const { changes } = boundsReconciler(records).reconcile(store.view(), "service1", {
      nowMs: clock.now(),
      newId: () => "",
    });
    for (const change of changes) await store.update(change);
  };
  const measure = async (at: number) => {
    usedGb += growthAt(at) + trouble.leakGb;
    // The host is looked at less often between pulls, which saves most of the time of this test.
    if (at > hour && at % (2 * minute) > 0 && !isPulling(at)) return;
    const elapsedMs = 1_000 * (at - measuredAt);
    measuredAt = at;
    const disks = [
      { folder: "/", hasVolumes: true, usedBytes: 1e9 * usedGb, freeBytes: 1e9 * (80 - usedGb) },
    ];
    const loads = isDeploying(at) ? { load: 9, longLoad: 3 } : { load: 1, longLoad: 1 };
    if (
      host.add({
        cores: 2,
        ...loads,
        elapsedMs,
        disks,
        volumes: [],
        isBusy: isPulling(at),
      })
    )
      await changeNode(({ description }) => ({
        description: description && { ...description, strains: { list: host.strains } },
      }));
  };
  /** Every other night, the leader's host reboots for 40 seconds. */
  const reboot = async (at: number) => {
    const state = during(at, 2 * day, 5 * hour, 40) ? "DOWN" : "READY_NODE";
    if (store.view().get("node", "node1")?.status?.state === state) return;
    records = new RouteRecords(memory);
    await changeNode(() => ({ status: { state, message: "", addr: "" } }));
  };

  for (let at = 0; at < seconds; at += step) {
    clock.advance(1_000 * step);
    for (const act of [serve, measure, reboot]) await act(at);
    const problems = await listProblems(store.view(), clock);
    const moment = { problems, told, afterMs: 1_000 * minute, nowMs: clock.monotonic() };
    observations = observe(observations, moment);
    told.push(...planMessage(observations, moment).begun);
  }
  await host.save();
  return told.map(({ kind }) => kind);
}

describe("an ordinary week", function () {
  this.timeout(0); // Simulated time limits a run.

  it("sends no alert", async () => assert.deepEqual(await alertsOf(7 * day), []));

  it("would send one for a broken site, and for a leak", async () => {
    assert.deepEqual(await alertsOf(12 * hour, { errorShare: 0.75, leakGb: 0 }), ["failing-route"]);
    assert.deepEqual(await alertsOf(hour, { errorShare: 0, leakGb: 0.05 }), ["disk-filling"]);
  });
});
