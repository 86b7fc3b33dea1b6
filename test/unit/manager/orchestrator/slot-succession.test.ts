import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import type { TaskSpecInput } from "../../../../src/gen/skep/TaskSpec.ts";
import { superviseSlot } from "../../../../src/manager/orchestrator/supervise-slot.ts";
import { planWithUnreachableTasks } from "../../../../src/manager/orchestrator/unreachable/plan-unreachable.ts";
import { aNode, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting, down } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import {
  atHundred,
  attempts,
  canary,
  draining,
  ended,
  held,
  inWords,
  newSpec,
  next,
  nodeFault,
  noRestart,
  old,
  type Scene,
  seen,
  staged,
  stopping,
  unplaced,
} from "./slot-scenes.ts";

function supervise(given: Scene & { overlaps?: boolean; isBlocked?: boolean }): string {
  const { service, slot, nodes } = staged(given);
  const rules = {
    desiredState: "RUNNING",
    startFirst: given.overlaps ?? false,
    mayCreate: () => !given.isBlocked,
  } as const;
  return inWords(superviseSlot(service, slot, nodes, rules, atHundred));
}

const preparing = next(1, held, seen("PREPARING"));
const prepared = next(1, held, seen("READY"));
const starting = next(1, seen("STARTING"));
const stopped = old(1, ended("SHUTDOWN", 70, 1));
const undone = { specVersion: { index: 3 } };
const stop = "SHUTDOWN old1";

table("the old task of a slot", supervise, {
  "runs while its successor is being prepared": [{ tasks: [old(1), preparing] }, ""],
  "goes on starting meanwhile": [{ tasks: [old(1, seen("STARTING")), preparing] }, ""],
  "stops if it only waits to start": [{ tasks: [old(1, held, seen("READY")), preparing] }, stop],
  "starts if it has no successor": [{ tasks: [old(1, held, seen("READY"))] }, "RUNNING old1"],
  "stops before a prepared successor starts": [{ tasks: [old(1), prepared] }, stop],
  "stops for a successor that was made stop-first": [
    { tasks: [old(1), prepared], overlaps: true },
    stop,
  ],
  "does not overlap with stop-first": [{ tasks: [old(1), starting] }, stop],
  "overlaps if it moves": [{ tasks: [old(1, { moving: true }), starting] }, ""],
  "overlaps with a canary that starts": [{ tasks: [old(1), starting], spec: canary }, ""],
  "stays beside a canary that runs": [{ tasks: [old(1), next(1)], spec: canary }, ""],
  "leaves a canary if it answers badly": [
    { tasks: [old(1, { trafficFailure: {} }), next(1)], spec: canary },
    stop,
  ],
  "leaves any other successor that runs": [{ tasks: [old(1), next(1)], overlaps: true }, stop],
  "holds up nothing without a node": [
    { tasks: [old(1, unplaced), prepared] },
    "REMOVE old1, RUNNING new1",
  ],
  "of an undone spec stays if it runs": [{ tasks: [old(1, undone), preparing] }, ""],
  "of an undone spec stops otherwise": [
    { tasks: [old(1, undone, seen("STARTING")), preparing] },
    stop,
  ],
});

const claim = {
  ...held,
  nodeId: "",
  status: { state: "PENDING", reason: { kind: "claim" } },
} as const;
const addressed = old(1, { networks: [{ addresses: ["10.0.1.2/24"] }] });
const noAddress: TaskInput = {
  nodeId: "",
  status: { state: "NEW", reason: { kind: "allocation", fullSubnets: ["10.0.1.0/24"] } },
};

table("a successor that needs what the old task holds", supervise, {
  "is tried on that task's node": [{ tasks: [old(1), next(1, claim)] }, "trial on node1"],
  "is tried on its own node if it has one": [
    { tasks: [old(1), next(1, claim, { nodeId: "node2" })] },
    "trial on node2",
  ],
  "is tried once": [{ tasks: [old(1), next(1, claim, { trial: { nodeId: "node1" } })] }, ""],
  "gets it after the trial": [
    { tasks: [old(1), next(1, claim, { trial: { nodeId: "node1", passed: true } })] },
    stop,
  ],
  "needs no trial against a task without a node": [
    { tasks: [old(1, unplaced), next(1, claim)] },
    /^REMOVE old1/,
  ],
  "is tried for the last address": [
    { tasks: [addressed, next(1, held, noAddress)] },
    "trial on node1",
  ],
  "does not take the address with start-first": [
    { tasks: [addressed, next(1, noAddress)], overlaps: true },
    "",
  ],
});

const withLongerDelay = { ...newSpec, restart: { delay: { seconds: 7 } } };
const failed = [stopped, next(1, ended("REJECTED"))];

table("the next task of a slot", supervise, {
  "waits for the old one to stop": [{ tasks: [old(1, stopping), prepared] }, ""],
  "starts after that": [{ tasks: [stopped, prepared] }, "RUNNING new1"],
  "must be prepared first": [{ tasks: [stopped, preparing] }, ""],
  "is one of two that wait": [
    { tasks: [prepared, next(1, prepared, { id: "twin" })] },
    "SHUTDOWN twin, RUNNING new1",
  ],
  "has the old spec if the new one was rejected": [{ tasks: failed }, "create v1 in 1 RUNNING"],
  "has the old spec if that crashed while the new one is being prepared": [
    { tasks: [old(1, ended("FAILED", 70, 1)), preparing] },
    "create v1 in 1 RUNNING",
  ],
  "is the one being prepared if only its restart policy is new": [
    { tasks: [old(1, ended("FAILED", 70, 1), { spec: withLongerDelay }), preparing] },
    "",
  ],
  "is the one being prepared if a rollback has made it current again": [
    {
      tasks: [preparing, old(1, ended("FAILED", 70, 1), undone)],
      service: { specVersion: { index: 4 } },
    },
    "",
  ],
  "is not created on a paused node": [{ tasks: failed, isBlocked: true }, ""],
  "is created a restart delay after a rejection": [
    { tasks: [next(1, ended("REJECTED", 99))] },
    "wake at 104",
  ],
  "is created at once after an eviction": [
    { tasks: [next(1, ended("REJECTED", 99, 60))] },
    "create v2 in 1 READY",
  ],
  "is created at once after the fault of a node": [
    { tasks: [next(1, nodeFault)] },
    "create v2 in 1 READY",
  ],
  "starts a restart delay after a crash": [
    { tasks: attempts(seen("FAILED", 99), { ...held, ...seen("READY") }) },
    "SHUTDOWN try1, wake at 104",
  ],
});

const writer = { spec: aTaskSpecMounting("data") };

table(
  "after a service has yielded a volume",
  (given: Scene) => supervise({ ...given, service: { handover: { yielded: ["data"] } } }),
  {
    "its writer is interrupted": [{ tasks: [old(1, writer)] }, "interrupt old1"],
    "other tasks stay": [{ tasks: [old(1)] }, ""],
    "a writer without a node is removed": [{ tasks: [old(1, writer, unplaced)] }, "REMOVE old1"],
    "it waits if the next would write too": [
      { tasks: [next(1, writer, unplaced)], spec: { task: writer.spec } },
      "",
    ],
  },
);

const limited = { restart: { maxAttempts: 2 } };

table(
  "a task that an update keeps takes the new version",
  ([own, wanted, task]: [TaskSpecInput, TaskSpecInput, TaskInput?]) =>
    supervise({
      tasks: [old(1, { spec: aTaskSpec(own), ...task })],
      spec: { task: aTaskSpec(wanted) },
    }),
  {
    "for other settings": [[{}, limited], "updateTask old1"],
    "if its restarts are limited": [[limited, limited], "updateTask old1"],
    "if it is never restarted": [[noRestart, noRestart], "updateTask old1"],
    "not without a node": [[limited, limited, unplaced], ""],
    "not if it makes no difference": [[{}, {}], ""],
  },
);

const lost = { ...stopping, unreachable: {} };
const back = { ...stopping, unreachable: { isReported: true } };
const replaced = { ...stopping, unreachable: { isReported: true, isReplaced: true } };
const failing = (isReplaced: boolean) => ({
  ...stopping,
  unreachable: { isReported: true, isReplaced, isHealthy: false },
});
const returnedAt = (returnedAtMs: number) => [
  aNode({ status: { state: "READY_NODE", returnedAtMs } }),
  aHost(2),
];
const anonymous = aTaskSpecMounting("");
const elsewhere = { nodeId: "node2" };
const partitioned = [aNode(down), aHost(2)];
const otherPlans = "wake at 0";
const givenUp = `giveUp try1, ${otherPlans}`;

table(
  "an unreachable task",
  (given: Scene) => {
    const { service, tasks, nodes } = staged(given);
    return inWords(
      planWithUnreachableTasks(service, tasks, { ...atHundred, nodes }, () => [
        { kind: "wakeAt", atMs: 0 },
      ]),
    );
  },
  {
    "is adopted before all else": [
      { tasks: attempts(replaced, elsewhere) },
      "adopt try1 over try2",
    ],
    "waits for its health check beside a replacement": [
      { tasks: attempts(failing(true), elsewhere), nodes: returnedAt(90_000) },
      `wake at 120, ${otherPlans}`,
    ],
    "is given up if that keeps failing": [
      { tasks: attempts(failing(true), elsewhere), nodes: returnedAt(60_000) },
      `giveUp try1, setOrigin try2, ${otherPlans}`,
    ],
    "displaces no starting replacement meanwhile": [
      {
        tasks: attempts(failing(false), { ...elsewhere, ...seen("STARTING") }),
        nodes: returnedAt(1),
      },
      otherPlans,
    ],
    "does not join other replicas meanwhile": [
      { tasks: attempts(failing(false)), spec: { replicated: { replicas: 2 } } },
      otherPlans,
    ],
    "needs no check as the only one": [
      { tasks: attempts(failing(false), unplaced) },
      "adopt try1 over try2",
    ],
    "is given up for a replacement with an anonymous volume": [
      { tasks: attempts(replaced, { ...elsewhere, spec: anonymous }) },
      givenUp,
    ],
    "is adopted if the replacement has not written there": [
      {
        tasks: attempts(replaced, { ...elsewhere, spec: anonymous }),
        nodes: [aNode(), aHost(2, { unwrittenVolumes: { taskIds: ["try2"] } })],
      },
      "adopt try1 over try2",
    ],
    "is not adopted before its node reports it": [
      { tasks: attempts(lost) },
      `wake at 1700000030, ${otherPlans}`,
    ],
    "is not adopted once it is being removed": [
      { tasks: attempts({ ...back, desiredState: "REMOVE" }) },
      otherPlans,
    ],
    "displaces no earlier or removed task": [
      { tasks: attempts(ended("FAILED"), back, { desiredState: "REMOVE" }) },
      "adopt try2",
    ],
    "displaces no task of another slot": [{ tasks: attempts(back, { slot: 2 }) }, "adopt try1"],
    "is not replaced by a task that stops": [
      { tasks: attempts(back, stopping) },
      "adopt try1 over try2",
    ],
    "is not replaced by the update of another slot": [
      { tasks: [old(1, back), next(2)] },
      "adopt old1",
    ],
    "outlasts a drain until it is replaced": [
      { tasks: attempts(lost), nodes: [aNode({ ...down, ...draining })] },
      otherPlans,
    ],
    "is given up with its node": [{ tasks: attempts(lost), nodes: [] }, givenUp],
    "is given up if it has exited": [
      { tasks: attempts({ ...back, ...seen("COMPLETE") }) },
      givenUp,
    ],
    "is given up if its service is stopped": [
      { tasks: attempts(lost), nodes: partitioned, service: { stopped: true } },
      givenUp,
    ],
    "is given up if its volume was yielded": [
      { tasks: attempts({ ...back, ...writer }), service: { handover: { yielded: ["data"] } } },
      givenUp,
    ],
  },
);

const database = aTaskSpec({
  container: { image: "redis:8", mounts: [{ type: "VOLUME", source: "v", target: "/data" }] },
});
const fenced = (...given: TaskInput[]) => next(1, { spec: database }, unplaced, ...given);
const ofDatabase = (...tasks: Scene["tasks"]) => ({ tasks, spec: { task: database } });
const becomesStopFirst = "REMOVE new1, create v2 in 1 READY";

table("a database's successor that fits nowhere", supervise, {
  "becomes stop-first": [ofDatabase(old(1), fenced()), becomesStopFirst],
  "does so in a move": [ofDatabase(old(1, { moving: true }), fenced()), becomesStopFirst],
  "stays if it is stop-first": [ofDatabase(old(1), fenced(held)), ""],
  "stays without an old task": [ofDatabase(stopped, fenced()), ""],
});
