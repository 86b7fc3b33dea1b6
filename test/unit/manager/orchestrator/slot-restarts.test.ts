import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { findPermanentlyFailedTask } from "../../../../src/manager/orchestrator/modes/job-failure.ts";
import { runningSinceMs } from "../../../../src/manager/orchestrator/modes/job-runs.ts";
import { stayingTasks } from "../../../../src/manager/orchestrator/updates/staying-tasks.ts";
import { aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aNamedService } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";
import {
  attempts,
  ended,
  newSpec,
  next,
  noRestart,
  old,
  type Scene,
  seen,
  staged,
  stopping,
} from "./slot-scenes.ts";

const once = aTaskSpec(noRestart);
const oneOff = (...given: TaskInput[]) => [next(1, { spec: once }, ...given)];
const earlier = { specVersion: { index: 1 } };
const [failed, complete, shutDown] = [ended("FAILED"), ended("COMPLETE"), ended("SHUTDOWN")];
const moving = { moving: true };
const startedAt = (seconds: number) => ({ startedAt: { seconds } });
const unchanged = { previousSpec: aServiceSpec({ task: once }) };
const job = { task: once, replicatedJob: {} };
const twice = { ...failed, spec: aTaskSpec({ restart: { maxAttempts: 1 } }) };
const byUser = { status: { state: "FAILED", reason: { kind: "restarted" } } } as const;

table(
  "a slot with limited restarts is finished",
  (given: Scene) => staged({ spec: { task: once }, service: unchanged, ...given }).slot.finished,
  {
    "not while its task runs": [{ tasks: oneOff() }, false],
    "after a shutdown": [{ tasks: oneOff(shutDown) }, true],
    "not after one for a move": [{ tasks: oneOff(shutDown, moving) }, false],
    "after a crash during a move": [{ tasks: oneOff(failed, moving) }, true],
    "after the loss of its node during a move": [{ tasks: oneOff(moving), nodes: [] }, true],
    "not after a restart on request": [{ tasks: oneOff(byUser) }, false],
    "after all attempts": [{ tasks: attempts(twice, twice) }, true],
    "not if one of them was a restart on request": [
      { tasks: attempts({ ...twice, ...byUser }, twice) },
      false,
    ],
    "not if its last task was only stopped": [
      { tasks: attempts(twice, twice, { ...twice, ...shutDown }) },
      false,
    ],
    "not if an update follows the failure": [{ tasks: oneOff(failed, earlier) }, false],
    "not if an update lifts the limit": [
      { tasks: oneOff(complete, earlier), spec: { task: aTaskSpec() } },
      false,
    ],
    "not if it ran another image": [
      { tasks: oneOff(complete, earlier, { spec: { ...newSpec, ...noRestart } }) },
      false,
    ],
    "whatever the version of a job, whose iteration counts": [
      { tasks: oneOff(complete, earlier), spec: job },
      true,
    ],
    "not by a stop of the service": [
      { tasks: oneOff(shutDown), service: { stopped: true } },
      false,
    ],
    "not by a failure before the service was started": [
      { tasks: oneOff(failed), service: startedAt(70) },
      false,
    ],
    "by a failure since then": [{ tasks: oneOff(failed), service: startedAt(50) }, true],
    "by work that was done before": [{ tasks: oneOff(complete), service: startedAt(70) }, true],
    "by a job's failure before": [
      { tasks: oneOff(failed), spec: job, service: startedAt(70) },
      true,
    ],
  },
);

table(
  "an update leaves alone",
  (given: Scene) => {
    const { service, tasks, nodes } = staged(given);
    return stayingTasks(service, tasks, nodes).size;
  },
  {
    "a finished slot": [{ tasks: oneOff(complete) }, 1],
    "no slot that awaits a restart": [{ tasks: [next(1, failed)] }, 0],
    "no task of a job": [{ tasks: oneOff(), spec: job }, 0],
    "the run of a scheduled job": [
      {
        tasks: oneOff(),
        spec: { ...job, annotations: { labels: { "skep.schedule": "0 * * * *" } } },
      },
      1,
    ],
  },
);

table(
  "the task by which a job has failed",
  (given: Scene) => {
    const { service, tasks, nodes } = staged({ spec: job, ...given });
    return findPermanentlyFailedTask(service, tasks, nodes)?.id;
  },
  {
    "may have been lost with its node": [{ tasks: oneOff(stopping), nodes: [] }, "new1"],
    "is the last that failed, after a timeout": [
      {
        tasks: [
          next(1, failed),
          next(2, ended("REJECTED", 70)),
          next(3, ended("COMPLETE", 80)),
          next(4, seen("RUNNING", 90)),
        ],
        service: { jobStatus: { exceededLimitMs: 1 } },
      },
      "new2",
    ],
  },
);

table(
  "a run with a late task has been under way",
  (spec: ServiceSpecInput) =>
    runningSinceMs(aNamedService("job", spec, startedAt(1)), [
      old(1, complete),
      next(2, { nodeId: "node2" }),
    ]),
  {
    "since its start in a replicated job": [job, 1000],
    "since that task in a global job": [{ globalJob: {} }, 60_000],
  },
);
