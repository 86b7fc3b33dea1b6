import assert from "node:assert/strict";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import { runningAtMs } from "../../../../../../src/manager/orchestrator/task-queries.ts";
import {
  imageOf,
  RoutedCluster,
  type RoutedService,
} from "../../../../../support/routes/routed-cluster.ts";

/** What a task does in the second of its age. Without `get`, it has a health check. */
type Version = (age: number) => ReturnType<RoutedCluster["further"]> & { get?: number };

const unvisited: Version = () => ({});
const probed: Version = () => ({ get: 200 });
const busy: Version = () => ({ good: 20 });
const hanging: Version = () => ({ waiting: 10, abandoned: 5 });
const every = (seconds: number, age: number): number => Number(age % seconds === 1);

const bad: [string, old: Version, fresh: Version, RegExp][] = [
  ["hangs until its clients give up", busy, hanging, /nothing to \d+ of/],
  [
    "hangs while its clients stay",
    () => ({ good: 50, waiting: 4 }),
    () => ({ waiting: 4 }),
    /nothing to/,
  ],
  ["hangs on half of its requests", busy, (age) => ({ good: 10, waiting: 10 * age }), /nothing to/],
  [
    "hangs on all but Skep's GET",
    probed,
    (age) => ({ ...hanging(age), get: 200 }),
    /nothing to \d/,
  ],
  ["hangs without a visitor", probed, () => ({ get: 0 }), /nothing to Skep's GET/],
  ["closes every connection", busy, () => ({ dropped: 20 }), /5xx for 100%/],
  [
    "fails the only ten requests",
    unvisited,
    (age) => ({ errors: age === 2 ? 10 : 0 }),
    /5xx for (\d+) of \1 /,
  ],
  [
    "fails a request every 4 seconds",
    probed,
    (age) => ({ get: 200, errors: every(4, age) }),
    /5xx/,
  ],
  [
    "answers 500 without a visitor",
    () => ({ get: 404 }),
    () => ({ get: 500 }),
    /500 to Skep's GET of shop.test/,
  ],
  ["answers 502 for good", probed, () => ({ get: 502 }), /502 to Skep's GET/],
];

const good: [string, old: Version, fresh?: Version][] = [
  ["holds long polls for ever", () => ({ waiting: 30 })],
  [
    "holds long polls until their clients leave",
    (age) => ({ waiting: 30, abandoned: 30 * every(20, age) }),
  ],
  [
    "answers long polls after 90 seconds",
    () => ({ waiting: 90, good: 1 }),
    (age) => ({ waiting: Math.min(90, age), good: Number(age > 90) }),
  ],
  ["introduces long polls", busy, () => ({ good: 1, waiting: 200 })],
  ["gets its first long polls", probed, () => ({ get: 200, waiting: 20 })],
  ["gets one long upload", unvisited, () => ({ waiting: 1 })],
  ["has impatient clients", () => ({ good: 1, waiting: 5, abandoned: 5 })],
  ["meets clients that leave at once", busy, () => ({ good: 1, abandoned: 20 })],
  [
    "lets requests wait for 50 seconds at its start",
    busy,
    (age) => (age < 50 ? hanging(age) : busy(age)),
  ],
  [
    "answers 503 for 100 seconds at its start",
    probed,
    (age) => (age < 100 ? { get: 503, errors: every(5, age) } : probed(age)),
  ],
  [
    "answers 500 for 20 seconds at its start",
    probed,
    (age) => (age < 20 ? { get: 500, errors: 1 } : probed(age)),
  ],
  ["hangs like the old one", hanging],
  ["fails Skep's GET like the old one", () => ({ get: 500 }), () => ({ get: 500, errors: 1 })],
  ["fails rare requests like the old one", (age) => ({ errors: every(4, age) })],
  ["fails only Skep's GET, and serves its visitors", probed, () => ({ get: 500, good: 1 })],
  ["drops its health check", unvisited, () => ({ get: 500 })],
];

const services: RoutedService[] = [
  { replicas: 1 },
  { replicas: 3, update: { order: "START_FIRST" } },
  { replicas: 2, update: { parallelism: 0, monitor: { seconds: 90 } } },
];

function updating(service: RoutedService, old: Version, fresh: Version): RoutedCluster {
  const cluster = new RoutedCluster(service);
  const now = (task: Task) =>
    (imageOf(task) === "v1" ? old : fresh)(
      Math.round((cluster.nowMs - (runningAtMs(task) ?? 0)) / 1_000),
    );
  cluster.perSecond = () => 0;
  cluster.further = now;
  cluster.probeStatus = (task) => now(task).get;
  cluster.run(30);
  cluster.deploy("v2");
  return cluster;
}

describe("a new version", () => {
  for (const [name, old, fresh, want] of bad) {
    it(`is rolled back if it ${name}`, () => {
      for (const service of services) {
        const cluster = updating(service, old, fresh);
        cluster.finish();
        assert.equal(cluster.state, "ROLLBACK_COMPLETED", JSON.stringify(service));
        assert.match(cluster.service.updateStatus?.message ?? "", want);
      }
    });
  }

  for (const [name, old, fresh = old] of good) {
    it(`stays if it ${name}`, () => {
      for (const service of services) {
        for (const changesLeader of [false, true]) {
          const cluster = updating(service, old, fresh);
          cluster.run(4);
          if (changesLeader) cluster.changeLeader();
          cluster.finish();
          assert.equal(
            cluster.service.updateStatus?.message,
            "update completed",
            JSON.stringify(service),
          );
        }
      }
    });
  }

  it("is judged by a new leader, when the old task is gone", () => {
    const cluster = updating({ replicas: 1 }, probed, () => ({ get: 500 }));
    cluster.run(10);
    cluster.changeLeader();
    cluster.finish();
    assert.equal(cluster.state, "ROLLBACK_COMPLETED");
  });

  it("takes no longer for a good answer to Skep's GET", () => {
    const seconds = (version: Version) => updating({ replicas: 3 }, version, version).finish();
    assert.ok(seconds(probed) <= seconds(unvisited) + 1);
  });
});
