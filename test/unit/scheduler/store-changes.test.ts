import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import type { Release } from "../../../src/gen/skep/Release.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskStatusInput } from "../../../src/gen/skep/TaskStatus.ts";
import { NodeCache } from "../../../src/scheduler/node-cache.ts";
import { SchedulerLoop } from "../../../src/scheduler/scheduler-loop.ts";
import type { StoreEvent } from "../../../src/store/objects.ts";
import { aNetwork, aNode, aService, aTask, aTaskSpec } from "../../support/fakes/builders.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { aVolume } from "../../support/fakes/states.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { partOf, table } from "../../support/tables.ts";
import { aMounter, pending } from "../platform/storage/manager/volumes/mounting-services.ts";

const running = aTask();
const statusOf = (status: TaskStatusInput) => ({ status: aTask({ status }).status });
const [waiting, assigned, failed] = [
  statusOf({ state: "PENDING" }),
  statusOf({ state: "ASSIGNED" }),
  statusOf({ state: "FAILED" }),
];
const claiming = statusOf({ state: "PENDING", reason: { kind: "claim" } });
const stopping = { desiredState: "SHUTDOWN" } as const;
const reserving = { spec: aTaskSpec({ resources: { reservations: { nanoCpus: 1 } } }) };
const change = (before: Partial<Task>, after: Partial<Task>): StoreEvent => ({
  kind: "update",
  table: "task",
  previous: { ...running, ...before },
  object: { ...running, ...after },
});
const updateOf = (previous: Service): StoreEvent => ({
  kind: "update",
  table: "service",
  previous,
  object: aService(),
});
const releaseIn = (state: Release["state"]): StoreEvent => ({
  kind: "update",
  table: "release",
  previous: partOf<Release>({ state: "RELEASE_DEPLOYING" }),
  object: partOf<Release>({ state }),
});

table("a task changes its node's usage", (event: StoreEvent) => new NodeCache().onEvent(event), {
  "not by mere progress": [change(assigned, {}), false],
  "not by the scheduler's own assignment": [change(waiting, assigned), false],
  "by any other start": [change(waiting, {}), true],
  "by getting the node": [change({ ...waiting, nodeId: "" }, waiting), true],
  "by a claim": [change(waiting, claiming), true],
  "by its end": [change({}, failed), true],
  "by being stopped before it starts": [change(assigned, { ...assigned, ...stopping }), true],
  "by becoming unreachable": [
    change({}, { ...stopping, unreachable: aTask({ unreachable: {} }).unreachable ?? null }),
    true,
  ],
  "by being given up": [
    change({ ...stopping, unreachable: aTask({ unreachable: {} }).unreachable ?? null }, stopping),
    true,
  ],
  "by other reservations": [change({}, reserving), true],
  "by other ports": [change({}, { endpoint: aTask({ endpoint: { ports: [{}] } }).endpoint }), true],
  "by other generic resources": [
    change({}, { assignedGenericResources: [{ discrete: { kind: "GPU", value: 1 } }] }),
    true,
  ],
});

describe("a task that fits on no node is tried again", () => {
  const rows: Record<string, [StoreEvent, boolean]> = {
    "when a node joins": [{ kind: "create", table: "node", object: aNode() }, true],
    "not when one is removed": [{ kind: "remove", table: "node", object: aNode() }, false],
    "when a volume is recorded": [{ kind: "create", table: "volume", object: aVolume() }, true],
    "not when a network is removed": [
      { kind: "remove", table: "network", object: aNetwork() },
      false,
    ],
    "when a release ends": [releaseIn("RELEASE_DEPLOYED"), true],
    "not while it goes on": [releaseIn("RELEASE_DEPLOYING"), false],
    "when a handover ends": [updateOf(aService({ handover: {} })), true],
    "when a service drops a volume": [updateOf(aMounter("db")), true],
    "when it drops a bind mount": [updateOf(aMounter("db", ["/srv"])), true],
    "not when a stateless service changes": [updateOf(aService()), false],
    "when a task gets its anonymous volumes": [change({}, aTask({ kept: {} })), true],
    "when a claim ends": [change(claiming, assigned), true],
    "when a reservation shrinks": [change(reserving, {}), true],
    "when a task ends": [change({}, failed), true],
    "not when that had no node": [
      change({ ...waiting, nodeId: "" }, { ...failed, nodeId: "" }),
      false,
    ],
    "not when a task starts": [change(assigned, {}), false],
  };
  for (const [name, [event, want]] of Object.entries(rows))
    it(name, async () => assert.equal(await startsPass(event), want));
});

async function startsPass(event: StoreEvent): Promise<boolean> {
  const { store, seed, clock } = createMemoryStore();
  seed("task", aTask({ id: "waiting", ...pending }));
  let tell = () => {};
  const loop = new SchedulerLoop({
    clock,
    random: seededRandom(1),
    log: silentLogger,
    store: {
      view: () => store.view(),
      catchUp: () => store.catchUp(),
      batch: (changes) => store.batch(changes),
      onReset: (listener) => store.onReset(listener),
      subscribe(listener) {
        tell = () => listener([event], 0, false);
        return () => {};
      },
    },
  });
  loop.start();
  await clock.run(50);
  tell();
  const isDue = clock.pending > 0;
  await loop.stop();
  return isDue;
}
