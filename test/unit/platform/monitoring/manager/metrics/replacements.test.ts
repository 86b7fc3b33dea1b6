import { must } from "../../../../../../src/base/assert.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { boundsReconciler } from "../../../../../../src/platform/monitoring/manager/metrics/latency/bounds-reconciler.ts";
import { RouteRecords } from "../../../../../../src/platform/monitoring/manager/metrics/latency/route-records.ts";
import { aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { aHost, aRoutedService } from "../../../../../support/fakes/states.ts";
import { asyncTable } from "../../../../../support/tables.ts";

/** A number is that many seconds without requests. Tasks whose names begin with "bad" have another version. */
type Step = number | "election" | `${"fail" | "delay"} ${number}` | `${"start" | "stop"} ${string}`;

async function verdictsAfter(steps: Step[]): Promise<string[]> {
  const memory = createMemoryStore();
  const { store, clock } = memory;
  memory.seed("node", aHost(1));
  memory.seed("service", aRoutedService("web", "a.test:80,slow=1s", { specVersion: { index: 2 } }));
  const service = () => must(store.view().get("service", "web"), "the service");
  let records = new RouteRecords(memory);
  const run = async (seconds: number, failed = 0, late = 0) => {
    for (let second = 0; second < seconds; second += 1) {
      await clock.advance(1_000);
      const outcomes = { good: late, failed, byClient: {} };
      const latency = { bucketMs: [], bucketRequests: [], latencySumMs: 0, timely: 0, overdue: 0 };
      const count = { serviceId: "web", route: "a.test", requests: 1, errors: failed, late };
      if (failed + late > 0) records.report("node1", [{ ...count, ...latency, outcomes }], 1_000);
      const context = { nowMs: clock.now(), newId: () => "" };
      for (const change of boundsReconciler(records).reconcile(store.view(), "web", context)
        .changes)
        await store.update(change);
    }
  };
  const setTask = (id: string, state: "RUNNING" | "SHUTDOWN") =>
    store.update((tx) => {
      const isBad = id.startsWith("bad");
      const task = aTask({
        id,
        serviceId: "web",
        nodeId: "node1",
        desiredState: state,
        specVersion: { index: isBad ? 1 : 2 },
        spec: isBad ? aTaskSpec({ container: { image: "bad:1" } }) : (service().spec?.task ?? null),
        status: { state, timestamp: toTimestamp(clock.now()) },
      });
      const known = tx.get("task", id);
      if (known) tx.update("task", { ...task, meta: known.meta });
      else tx.create("task", task);
    });
  for (const step of steps) {
    const [verb, word = ""] = String(step).split(" ");
    if (typeof step === "number") await run(step);
    else if (verb === "election") records = new RouteRecords(memory);
    else if (verb === "fail") await run(Number(word), 1);
    else if (verb === "delay") await run(Number(word), 0, 1);
    else await setTask(word, verb === "start" ? "RUNNING" : "SHUTDOWN");
  }
  const { failingRoutes, slowRoutes } = service();
  return [...(failingRoutes ? ["failing"] : []), ...(slowRoutes ? ["slow"] : [])];
}

const undo = ["stop bad", "start restored"] as const;

asyncTable("the verdict on a quiet route", verdictsAfter, {
  "stands while the same task runs": [["start a", 60, "fail 90", 400], ["failing"]],
  "stands while no task runs": [["start bad", "fail 90", "stop bad", 400], ["failing"]],
  "stands when a replica is added": [["start a", 60, "fail 90", "start b", 400], ["failing"]],
  "ends with a rollback": [["start bad", "fail 90", ...undo, "fail 5", 20], []],
  "ends when a task runs again": [["fail 90", "start a", 25], []],
  "ends with a rollback under a new leader": [
    ["start bad", "fail 90", "election", 20, ...undo, 25],
    [],
  ],
  "ends with a rollback that keeps an old task": [
    ["start a", 60, "start bad", "fail 90", "stop bad", 25],
    [],
  ],
  "stands if the errors are older than the undone version": [
    ["start a", 60, "fail 90", "start bad", "fail 30", "stop bad", 400],
    ["failing"],
  ],
  "stands if the errors outlast the rollback": [
    ["start bad", "fail 90", ...undo, "fail 20", 400],
    ["failing"],
  ],
  "returns if the restored version fails later": [
    ["start bad", "fail 90", ...undo, 60, "fail 90", 60],
    ["failing"],
  ],
  "does not add a later error to those of the undone version": [
    ["start bad", "fail 60", ...undo, 60, "fail 1", 60],
    [],
  ],
  "stays slow while the same task runs": [["start a", 60, "delay 60", 400], ["slow"]],
  "is no longer slow after a rollback": [["start bad", "delay 60", ...undo, 25], []],
});
