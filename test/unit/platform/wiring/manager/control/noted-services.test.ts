import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import {
  settingWarnings,
  withServiceNotes,
} from "../../../../../../src/platform/wiring/manager/control/service-notes.ts";
import { aNode, aService, aTask } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { aNamedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const spec = { container: { image: "web:1", healthcheck: { test: ["CMD", "true"] } } };

function methodsOf(service: Service, task: Task[] = []) {
  const view = stateWith({ service: [service], node: [aNode()], task });
  return withServiceNotes(
    partOf({
      getService: async () => ({ service }),
      listServiceCounts: async () => ({ counts: [partOf({ serviceId: service.id })] }),
    }),
    partOf({ store: { view: () => view }, clock: new FakeClock(1_700_000_001_000) }),
  );
}

describe("the answer about a service", () => {
  it("leaves out the records of failures", async () => {
    const answer = await methodsOf(aService({ failures: { records: [{}] } })).getService(
      partOf({}),
    );
    having({ service: { failures: null } })(() => answer);
  });

  for (const [name, state, isOnSchedule] of [
    ["is on schedule while its health check may take time", "STARTING", true],
    ["is not while its task finds no node", "PENDING", false],
    ["needs no more time once its task runs", "RUNNING", false],
  ] as const)
    it(name, async () => {
      const task = aTask({ spec, status: { state, timestamp: { seconds: 1_700_000_000 } } });
      const answer = await methodsOf(
        aService({ spec: { task: spec, replicated: { replicas: 1 } } }),
        [task],
      ).listServiceCounts(partOf({}));
      having({ counts: [{ standing: { isOnSchedule } }] })(() => answer);
    });
});

table(
  "the warnings about settings",
  (service: Service | null) => settingWarnings(stateWith(), service),
  {
    "name a rollback with a gap": [
      aNamedService("web", { update: { order: "START_FIRST" }, rollback: { order: "STOP_FIRST" } }),
      having([/--rollback-order start-first/]),
    ],
    "are none without a service": [null, []],
  },
);
