import type { ReleaseState } from "../../../../../../src/gen/skep/ReleaseState.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../../../src/gen/skep/TaskState.ts";
import { releaseEntries } from "../../../../../../src/platform/manager/health/journal/release-entries.ts";
import { runEntries } from "../../../../../../src/platform/manager/health/journal/run-entries.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import { aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, exit1, nowMs, task } from "../problems/tasks.ts";

const jobStatus = { lastExecution: ago(30) };
const job = aService({ spec: aServiceSpec({ replicatedJob: { totalCompletions: 1 } }), jobStatus });
const everywhere = aService({ spec: aServiceSpec({ globalJob: {} }), jobStatus });
const ofJob = { jobIteration: {}, desiredState: "COMPLETE" } as const;
const once = {
  spec: { restart: { condition: "RESTART_NONE" } },
  meta: { createdAt: ago(20) },
} as const;
const tookMs = (ms: number) =>
  having([{ node: "host1", fact: { type: "run", tookMs: ms, error: undefined } }]);
const failedOn = (nodeId: string) =>
  task("FAILED", 9, exit1, { jobIteration: {}, slot: 0, nodeId });

function completes(given: TaskInput, from: TaskState = "RUNNING"): StoreEvent {
  const previous = aTask({ ...given, status: { state: from } });
  return {
    kind: "update",
    table: "task",
    previous,
    object: aTask({
      ...given,
      desiredState: "SHUTDOWN",
      status: { ...given.status, state: "COMPLETE" },
    }),
  };
}

const rerun = aService({ ...job, jobStatus: { jobIteration: { index: 1 } } });
const restart: StoreEvent = { kind: "update", table: "service", previous: job, object: rerun };

table(
  "the entry for a run",
  ([service, events, others = []]: [Service, StoreEvent[], Task[]?]) => {
    const changed = events.flatMap((event) => (event.table === "task" ? event.object : []));
    return [
      ...runEntries(
        events,
        stateWith({
          node: [aHost(1), aHost(2)],
          service: [service],
          task: [...others, ...changed],
        }),
        nowMs,
      ),
    ];
  },
  {
    "has the node and duration of a job": [[job, [completes(ofJob)]], tookMs(30_000)],
    "waits for all completions": [
      [
        { ...job, spec: aServiceSpec({ replicatedJob: { totalCompletions: 2 } }) },
        [completes(ofJob)],
      ],
      [],
    ],
    "counts from the start of a job that was stopped": [
      [aService({ ...job, startedAt: ago(7) }), [completes(ofJob)]],
      tookMs(7_000),
    ],
    "is missing for another write of a running job": [
      [job, [{ ...restart, object: job }], [aTask(ofJob)]],
      [],
    ],
    "is missing for a task that was told to stop": [
      [aService(), [completes({ ...once, desiredState: "SHUTDOWN" })]],
      [],
    ],
    "is not repeated when the completed task is shut down": [
      [job, [completes(ofJob, "COMPLETE")]],
      [],
    ],
    "is missing for a job that is being removed": [
      [{ ...job, pendingDelete: true }, [completes(ofJob)]],
      [],
    ],
    "says that the next run has replaced it": [
      [
        rerun,
        [
          restart,
          {
            kind: "create",
            table: "task",
            object: aTask({ id: "next", jobIteration: { index: 1 } }),
          },
        ],
        [aTask(ofJob)],
      ],
      having([{ node: undefined, fact: { tookMs: 30_000, error: /next run has replaced it/ } }]),
    ],
    "does not say so for the task of another job": [
      [rerun, [restart, completes({ ...ofJob, serviceId: "other" })]],
      [],
    ],
    "of a global job waits for a retry on another node": [
      [everywhere, [completes({ ...ofJob, slot: 0 })], [failedOn("node2")]],
      [],
    ],
    "of a global job follows a successful retry": [
      [everywhere, [completes({ ...ofJob, slot: 0 })], [failedOn("node1")]],
      tookMs(30_000),
    ],
    "of a migration counts from its start": [
      [aService(), [completes({ ...once, status: { runningAt: ago(5) } })]],
      tookMs(5_000),
    ],
    "of a migration that was never seen running counts from its creation": [
      [aService(), [completes(once)]],
      tookMs(20_000),
    ],
    "of a migration is not repeated": [[aService(), [completes(once, "COMPLETE")]], []],
    "is missing for a server that exits": [[aService(), [completes({})]], []],
  },
);

const release = (state: ReleaseState) =>
  completeObject("release", {
    state,
    files: [
      { name: "a", outcome: "changed" },
      { name: "b", outcome: "unchanged" },
    ],
  });

table(
  "the entries for a release",
  ([state, before]: [ReleaseState, ReleaseState?]) =>
    [...releaseEntries(release(state), before && release(before))].map(({ fact }) => fact),
  {
    "name the changed files at its beginning": [
      ["RELEASE_DEPLOYING"],
      having([{ type: "release-begun", files: ["a"] }]),
    ],
    "tell its end": [
      ["RELEASE_DEPLOYED", "RELEASE_DEPLOYING"],
      having([{ type: "release-ended", error: undefined }]),
    ],
    "tell it only once": [["RELEASE_DEPLOYED", "RELEASE_DEPLOYED"], []],
  },
);
