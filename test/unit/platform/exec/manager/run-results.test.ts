import assert from "node:assert/strict";
import type { RunInput } from "../../../../../src/gen/skep/Run.ts";
import type { ServiceInput } from "../../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../../src/gen/skep/Task.ts";
import { endedRunsMax, runsOf } from "../../../../../src/model/runs/run-history.ts";
import { runReconciler } from "../../../../../src/platform/exec/manager/runs/run-reconciler.ts";
import { aService, aServiceSpec, aTaskSpec } from "../../../../support/fakes/builders.ts";
import { createBareStore } from "../../../../support/fakes/memory-proposer.ts";
import { aHost, down } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "../../problems/manager/detection/tasks.ts";

type Given = [service: ServiceInput, runs: RunInput[], tasks: Task[]];

/** Reconciles once, and checks that a second time changes nothing. */
function settle([service, runs, tasks]: Given) {
  const { store, seed, force } = createBareStore();
  seed("node", aHost(1), aHost(2), aHost(3, {}, down), aHost(4, { shuttingDown: true }));
  seed("service", aService({ ...service, runs: { runs } }));
  seed("task", ...tasks);
  const decide = () =>
    runReconciler.reconcile(store.view(), aService().id, { nowMs, newId: () => "" });
  for (const change of decide().changes) force(change);
  assert.deepEqual(decide().changes, []);
  return {
    runs: runsOf(store.view().get("service", aService().id) ?? aService()),
    desired: [...store.view().all("task")].map(({ desiredState }) => desiredState),
  };
}
const lastRun = (given: Given) => settle(given).runs.at(-1);

const once = aTaskSpec({ restart: { condition: "RESTART_NONE" } });
const jobStatus = { lastExecution: ago(30) };
const jobOf = (totalCompletions: number, taskSpec = once) => ({
  spec: aServiceSpec({ replicatedJob: { totalCompletions }, task: taskSpec }),
  jobStatus,
});
const job = jobOf(1);
const everywhere = { spec: aServiceSpec({ globalJob: {} }), jobStatus };
const open = { id: "a", createdAt: ago(30), iteration: {} };
const ofJob = { jobIteration: {}, slot: 0, spec: once };
const completed = task("COMPLETE", 5, "", ofJob);
const running = task("RUNNING", 5, "", { ...ofJob, desiredState: "COMPLETE" });
const exited = (exitCode: number) => ({ status: { container: { exitCode } } });
const failedOn = (nodeId: string) =>
  task("FAILED", 9, exit1, { jobIteration: {}, slot: 0, nodeId });
const isOpen = having({ outcome: "RUN_OPEN" });
const succeeded = having({ outcome: "RUN_SUCCEEDED", exitCode: 0, endedAt: ago(5) });
const cancelled = { ...open, stopReason: "ann cancelled it" };

table("the run of a job", lastRun, {
  "names its task": [
    [job, [open], [running]],
    having({ outcome: "RUN_OPEN", tasks: [{ id: running.id, nodeId: "node1" }] }),
  ],
  "says why it waits": [
    [job, [open], [task("PENDING", 5, "no room", ofJob)]],
    having({ outcome: "RUN_OPEN", error: "no room", tasks: [] }),
  ],
  "ends with its task": [[job, [open], [completed]], succeeded],
  "waits for all completions": [[jobOf(2), [open], [completed]], isOpen],
  "needs no task without completions": [
    [jobOf(0), [open], []],
    having({ outcome: "RUN_SUCCEEDED" }),
  ],
  "fails with its last attempt": [
    [job, [open], [task("FAILED", 5, exit1, { ...ofJob, ...exited(1) })]],
    having({ outcome: "RUN_FAILED", exitCode: 1, error: exit1 }),
  ],
  "has no exit code if nothing has run": [
    [job, [open], [task("REJECTED", 5, "no image", { ...ofJob, ...exited(0) })]],
    having({ outcome: "RUN_FAILED", exitCode: undefined }),
  ],
  "stays open while its service is stopped": [
    [{ ...job, stopped: true }, [open], [task("SHUTDOWN", 5, "", ofJob)]],
    isOpen,
  ],
  "is not cancelled before its task has stopped": [
    [job, [cancelled], [{ ...running, desiredState: "SHUTDOWN" }]],
    isOpen,
  ],
  "is cancelled then": [
    [job, [cancelled], [task("SHUTDOWN", 5, "", { ...ofJob, ...exited(143) })]],
    having({ outcome: "RUN_CANCELLED", exitCode: 143 }),
  ],
  "is cancelled without waiting for a node that is down": [
    [job, [cancelled], [{ ...running, nodeId: "node3" }]],
    having({ outcome: "RUN_CANCELLED" }),
  ],
  "is recorded if it began without a record": [
    [job, [], [completed]],
    having({ cause: "RUN_CAUSE_UNKNOWN", createdAt: ago(30), outcome: "RUN_SUCCEEDED" }),
  ],
  "does not exist before the schedule's first time": [
    [{ ...job, jobStatus: {} }, [], []],
    undefined,
  ],
  "waits for a retry on another node": [
    [everywhere, [open], [completed, failedOn("node2")]],
    isOpen,
  ],
  "succeeds with a retry": [[everywhere, [open], [completed, failedOn("node1")]], succeeded],
  "goes on when a node joins": [
    [everywhere, [{ ...open, outcome: "RUN_SUCCEEDED" }], [running]],
    isOpen,
  ],
  "keeps its result when its tasks are gone": [
    [everywhere, [{ ...open, outcome: "RUN_SUCCEEDED" }], []],
    having({ outcome: "RUN_SUCCEEDED" }),
  ],
});

const script = { spec: aServiceSpec({ task: once }) };
const ofScript = { spec: once, meta: { createdAt: ago(20) } };
const scriptRun = { id: "a", createdAt: ago(30), specsAfter: {} };

table("the run of a service that runs once", lastRun, {
  "waits for its task": [[script, [scriptRun], []], isOpen],
  "ends with it": [[script, [scriptRun], [task("COMPLETE", 5, "", ofScript)]], succeeded],
  "fails with it": [
    [script, [scriptRun], [task("FAILED", 5, exit1, ofScript)]],
    having({ outcome: "RUN_FAILED", error: exit1 }),
  ],
  "ignores the task of an earlier spec": [
    [script, [{ ...scriptRun, specsAfter: { index: 7 } }], [task("COMPLETE", 5, "", ofScript)]],
    isOpen,
  ],
  "ends if the service becomes a server": [
    [{}, [scriptRun], [task("RUNNING", 5)]],
    having({ outcome: "RUN_CANCELLED" }),
  ],
  "is recorded at its exit": [
    [script, [], [task("COMPLETE", 5, "", ofScript)]],
    having({ outcome: "RUN_SUCCEEDED", cause: "RUN_CAUSE_UNKNOWN" }),
  ],
  "is not recorded before": [[script, [], [task("RUNNING", 5, "", ofScript)]], undefined],
  "is not recorded for a server that exits": [[{}, [], [task("COMPLETE", 5)]], undefined],
});

const oneOff = (isDetached: boolean, more: RunInput = {}) => ({
  id: "a",
  oneOff: { taskId: "t", isDetached },
  ...more,
});
const ofOneOff = (isDetached: boolean, more: TaskInput = {}) => ({
  id: "t",
  serviceId: "",
  desiredState: "RUNNING" as const,
  spec: aTaskSpec({ oneOff: { serviceId: aService().id, isDetached } }),
  ...more,
});
const detached = (state: Parameters<typeof task>[0], more: TaskInput = {}, err = "") => [
  task(state, 5, err, ofOneOff(true, more)),
];
const stop = { stopReason: "ann cancelled it" };
const becomes = (run: object, ...desired: string[]) => having({ runs: [run], desired });

table("a one-off command", settle, {
  "runs on": [
    [{}, [oneOff(true)], detached("RUNNING")],
    becomes({ outcome: "RUN_OPEN" }, "RUNNING"),
  ],
  "loses its task at its end": [
    [{}, [oneOff(true)], detached("FAILED", exited(3), exit1)],
    becomes({ outcome: "RUN_FAILED", exitCode: 3, tasks: [{ id: "t" }] }, "REMOVE"),
  ],
  "does not start later if it fits nowhere": [
    [{}, [oneOff(true)], detached("PENDING", {}, "no room")],
    becomes({ outcome: "RUN_FAILED", error: "no room" }, "REMOVE"),
  ],
  "waits for a node that is down": [
    [{}, [oneOff(true)], detached("RUNNING", { nodeId: "node3" })],
    becomes({ outcome: "RUN_OPEN", error: "its node is down" }, "RUNNING"),
  ],
  "can be cancelled there": [
    [{}, [oneOff(true, stop)], detached("RUNNING", { nodeId: "node3" })],
    becomes({ outcome: "RUN_CANCELLED" }, "REMOVE"),
  ],
  "is stopped after a cancel": [
    [{}, [oneOff(true, stop)], detached("RUNNING")],
    becomes({ outcome: "RUN_OPEN" }, "SHUTDOWN"),
  ],
  "succeeds if a cancel comes too late": [
    [{}, [oneOff(true, stop)], detached("COMPLETE")],
    becomes({ outcome: "RUN_SUCCEEDED" }, "REMOVE"),
  ],
  "is stopped before its host": [
    [{}, [oneOff(true)], detached("RUNNING", { nodeId: "node4" })],
    becomes({ stopReason: "node host4 was shut down" }, "SHUTDOWN"),
  ],
  "is removed with its service": [
    [{ pendingDelete: true }, [oneOff(true)], detached("RUNNING")],
    having({ desired: ["REMOVE"] }),
  ],
  "has the exit code that its client got": [
    [{}, [oneOff(false, { exitCode: 0 })], []],
    becomes({ outcome: "RUN_SUCCEEDED", exitCode: 0 }),
  ],
  "fails when its client is gone": [
    [{}, [oneOff(false)], [task("RUNNING", 5, "", ofOneOff(false, { desiredState: "REMOVE" }))]],
    becomes({ outcome: "RUN_FAILED", error: /client was lost/ }, "REMOVE"),
  ],
});

it("one-off commands push only each other out of a service's runs", () => {
  const many = Array.from({ length: endedRunsMax + 2 }, (_, n) => oneOff(false, { id: `${n}` }));
  const ids = settle([job, [open, ...many], [completed]]).runs.map(({ id }) => id);
  assert.deepEqual(ids, ["a", ...many.slice(2).map(({ id }) => id)]);
});

it("a long command outlasts the shorter ones that began after it", () => {
  const ended = (id: string, secondsAgo: number) =>
    oneOff(false, { id, outcome: "RUN_SUCCEEDED", endedAt: ago(secondsAgo) });
  const short = Array.from({ length: endedRunsMax }, (_, n) => ended(`${n}`, 20 - n));
  const ids = settle([job, [open, ended("long", 1), ...short], [completed]]).runs.map(
    ({ id }) => id,
  );
  assert.deepEqual(ids, ["a", "long", ...short.slice(1).map(({ id }) => id)]);
});
