import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../gen/skep/Service.ts";
import { awaitsFirstRun } from "../../model/job-schedule.ts";
import { releasesOf } from "../../model/releases.ts";
import { desiredReplicas, isGlobal, isJob } from "../../model/service-mode.ts";
import type { StoreView } from "../../store/store-view.ts";
import { causeOf, hasFailed } from "../failures/task-failure.ts";
import { eligibleNodes } from "../orchestrator/modes/global.ts";
import { failedForGood } from "../orchestrator/modes/job-failure.ts";
import { ofIteration } from "../orchestrator/modes/replicated-job.ts";
import { nodesOf } from "../orchestrator/service-reconciler.ts";
import { type Slot, slotKeysOf, slotsOf } from "../orchestrator/slots.ts";
import { hasEnded, shouldRun, specVersionOf } from "../orchestrator/task-facts.ts";
import { isUpdating } from "../orchestrator/updates/update.ts";
import { crashOf, isUp, judgeSlot, type SlotVerdict } from "./judge-slot.ts";
import { type ProblemKind, serviceSubject } from "./problem.ts";

/** How a service's tasks are doing. `fault.text` continues a sentence that begins with the service's name. */
export interface ServiceVerdict {
  readonly state:
    | "running"
    | "starting"
    | "stopped"
    | "scheduled"
    | "completed"
    | "waiting"
    | "degraded"
    | "down"
    | "crashing"
    | "failed";
  readonly fault?: { readonly kind: ProblemKind; readonly text: string };
}

/** Pure: the state of a service in one word, and what is wrong with its tasks. */
export function judgeService(view: StoreView, service: Service, nowMs: number): ServiceVerdict {
  if (service.stopped) return { state: "stopped" };
  if (isPlainlyRunning(view, service)) return { state: "running" };
  if (wasTakenBack(view, service)) return { state: "stopped" };
  const slots = wantedSlots(view, service);
  const context = { view, nowMs, isUpdating: isUpdating(service) };
  const verdicts = slots.map((slot) => judgeSlot(slot, context));
  const running = count(verdicts, "running");
  const wanted = isGlobal(service) ? slots.length : desiredReplicas(service);
  const tasks = `runs ${running} of ${wanted} tasks`;
  const andTasks = isJob(service) || running >= wanted ? "" : `, and ${tasks}`;
  const crashed = slots.map((slot) => crashOf(slot, nowMs)).find(Boolean);
  if (crashed !== undefined) {
    return faulty("crashing", "crash-loop", `keeps failing${andTasks}: ${causeOf(crashed)}`);
  }
  const lacks = verdicts.filter((verdict) => "reason" in verdict);
  const lack = lacks.find(({ state }) => state === "volume") ?? lacks[0];
  const low = isJob(service) ? "waiting" : running === 0 ? "down" : "degraded";
  if (lack?.state === "volume") {
    return faulty(low, "volume", `waits for its volume${andTasks}: ${lack.reason}`);
  }
  if (isJob(service)) return judgeJob(view, service, verdicts, lack?.reason);
  if (lack && running < wanted) return faulty(low, "replicas", `${tasks}: ${lack.reason}`);
  if (wanted === 0) return { state: "stopped" };
  if (running + count(verdicts, "completed") < wanted) return { state: "starting" };
  return { state: running > 0 ? "running" : "completed" };
}

function judgeJob(
  view: StoreView,
  job: Service,
  verdicts: readonly SlotVerdict[],
  obstacle: string | undefined,
): ServiceVerdict {
  const failed = failedForGood(job, view.tasksOfService(job.id), nodesOf(view));
  // A scheduled job that was changed after its run has not been tried as it is now.
  if (awaitsFirstRun(job) || (failed && job.jobStatus?.startedAs)) return { state: "scheduled" };
  if (failed !== undefined) {
    const cause = failed.status?.err || "its node was lost or drained";
    return faulty("failed", "job", `has failed: ${cause}`);
  }
  // The tasks of a large job wait for each other's places.
  if (count(verdicts, "running") > 0) return { state: "running" };
  if (obstacle !== undefined) return faulty("waiting", "job", `does not run: ${obstacle}`);
  return { state: count(verdicts, "starting") > 0 ? "starting" : "completed" };
}

/** The usual case, which is told without sorting the tasks into slots. */
function isPlainlyRunning(view: StoreView, service: Service): boolean {
  if (isJob(service) || isUpdating(service)) return false;
  let running = 0;
  for (const task of view.tasksOfService(service.id)) {
    if (shouldRun(task) ? !isUp(task, view) : hasFailed(task)) return false;
    if (shouldRun(task)) running += 1;
  }
  return running >= Math.max(1, desiredReplicas(service));
}

/**
 * Whether it is a migration that has failed a deploy. It has got its former spec back without a run (decision 0082), so
 * its tasks say nothing about it any more. The release is the problem then.
 */
function wasTakenBack(view: StoreView, service: Service): boolean {
  const tasks = view
    .tasksOfService(service.id)
    .filter((task) => specVersionOf(task) === specVersionOf(service));
  if (tasks.length === 0 || !tasks.every(hasEnded)) return false;
  if (isDeepStrictEqual(tasks[0]?.spec, service.spec?.task)) return false;
  const releases = releasesOf(view, serviceSubject(service).stack);
  return releases.some(({ failure }) => tasks.some(({ id }) => id === failure?.taskId));
}

/** The slots that should have a task: those of a job's current run, or of a global service's nodes. */
function wantedSlots(view: StoreView, service: Service): Slot[] {
  const nodes = nodesOf(view);
  const all = view.tasksOfService(service.id);
  const tasks = isJob(service) ? ofIteration(service, all).current : all;
  const slots = slotsOf(service, tasks, nodes, slotKeysOf(service));
  if (!slots.some(({ key }) => key.nodeId !== "")) return slots;
  const eligible = eligibleNodes(service, nodes);
  return slots.filter(({ key }) => eligible.has(key.nodeId));
}

function count(verdicts: readonly SlotVerdict[], wanted: SlotVerdict["state"]): number {
  return verdicts.filter(({ state }) => state === wanted).length;
}

function faulty(state: ServiceVerdict["state"], kind: ProblemKind, text: string): ServiceVerdict {
  return { state, fault: { kind, text } };
}
