import type { FailureInput } from "../../../../src/gen/skep/Failure.ts";
import type { Secret } from "../../../../src/gen/skep/Secret.ts";
import type { Service, ServiceInput } from "../../../../src/gen/skep/Service.ts";
import { changesBetween } from "../../../../src/manager/events/changes-between.ts";
import {
  describeEvent,
  subscribeEvents,
  type WatchedStore,
} from "../../../../src/manager/events/watch.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import { aService, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { type State, stateWith } from "../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../support/tables.ts";

const scaled = aService({ autoscale: { changes: [{ reason: "cpu" }] } });

table(
  "the event of a service names the autoscaler's reason",
  ([previous, object]: [Service, Service]) =>
    describeEvent({ table: "service", kind: "update", previous, object }, 0)?.attributes[
      "autoscale.reason"
    ],
  {
    "when that has scaled it": [[aService(), scaled], "cpu"],
    "not at later changes": [[scaled, scaled], undefined],
    "not when it is turned off": [[scaled, aService()], undefined],
  },
);

const failing = (records: FailureInput[], given: ServiceInput = {}) =>
  aService({ failures: { records }, ...given });
const [first, second] = [{ taskId: "a" }, { taskId: "b" }];
const update = (previous: Service, object: Service): StoreEvent => ({
  table: "service",
  kind: "update",
  previous,
  object,
});

table(
  "a subscriber hears",
  (event: StoreEvent) => {
    const heard: (string | undefined)[] = [];
    const store = partOf<WatchedStore>({
      stateMachine: { lastTime: { proposedAtMs: 0, aheadMs: 0 } },
      onReset: () => () => {},
      subscribe(listener) {
        listener([event], 1, false);
        return () => {};
      },
    });
    subscribeEvents(store, { now: () => 0 }, ({ action }, key) =>
      heard.push(action === "fail" ? key : action),
    );
    return heard;
  },
  {
    "only of the new failure": [update(failing([first]), failing([first, second])), ["failure/b"]],
    "of each kill by its number": [
      update(aService(), failing([{ ...first, isKill: true, memoryKills: 2 }])),
      ["failure/a/2"],
    ],
    "of an update without new failures": [update(failing([first]), failing([first])), ["update"]],
    "of a failure and the pause that it causes": [
      update(aService(), failing([first], { updateStatus: { state: "UPDATE_PAUSED" } })),
      ["update", "failure/a"],
    ],
    "of no failure during a removal": [
      update(aService(), failing([first], { pendingDelete: true })),
      ["remove"],
    ],
    "of no old failure at a removal": [
      { table: "service", kind: "remove", object: failing([first]) },
      ["remove"],
    ],
    "of a new service": [{ table: "service", kind: "create", object: aService() }, ["create"]],
    "nothing of an earlier version of a secret": [
      { table: "secret", kind: "remove", object: partOf<Secret>({ superseded: { seconds: 1 } }) },
      [],
    ],
  },
);

table("the event of a removal", (event: StoreEvent) => describeEvent(event, 0)?.attributes, {
  "has only the name": [update(aService(), { ...scaled, pendingDelete: true }), { name: "web" }],
});

const withService = { service: [aService()] };

table(
  "a snapshot yields",
  ([before, after]: [State, State]) =>
    [...changesBetween(stateWith(before), stateWith(after))].map(
      (event) => `${event.kind} ${event.table}`,
    ),
  {
    "the creation of a new object": [[{}, withService], ["create service"]],
    "the removal of a missing one": [[withService, {}], ["remove service"]],
    "nothing for an unchanged one": [[withService, withService], []],
    "nothing for one that came and is going": [
      [{}, { service: [aService({ pendingDelete: true })] }],
      [],
    ],
    "nothing for tasks and the cluster": [[{ cluster: [] }, { task: [aTask()] }], []],
  },
);

describe("a snapshot in which an object has a newer version", () => {
  it("yields an update", () => {
    const { store, seed } = createMemoryStore();
    seed("service", aService());
    having([{ kind: "update" }])(() => [...changesBetween(store.view(), stateWith(withService))]);
  });
});
