import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { runningAtMs } from "../../../../manager/orchestrator/task-queries.ts";
import { awaitsPerson } from "../../../../manager/orchestrator/update-status.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { isScaledToZero } from "../../../../model/stopped-service.ts";
import { timestampMs } from "../../../../model/time.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { unreachableText } from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  evaluateService,
  type ServiceHealth,
} from "../../../monitoring/manager/service-status/evaluate-service.ts";
import type { Fault } from "../../../monitoring/manager/service-status/fault.ts";
import { faultText, updateFaultText } from "../../../monitoring/manager/service-status/texts.ts";
import { runningTasks } from "../../../sites/manager/traffic/route-responses.ts";
import { escalateIf } from "./levels.ts";
import {
  type ProblemKind,
  problemOf,
  rollbackProblemTtlMs,
  serviceSubject,
  tasksTopic,
} from "./problem.ts";
import { scaledToZeroProblems } from "./stopped-services.ts";
import { strandedServiceProblems } from "./stranded-services.ts";
import { isReportedUnreachable } from "./unreachable-volumes.ts";

const kinds: Readonly<Record<Fault["kind"], ProblemKind>> = {
  "crash-loop": "crash-loop",
  volume: "volume",
  replicas: "replicas",
  outage: "outage",
  "job-overdue": "job",
  "job-failed-before": "job",
  "job-waits": "job",
  "job-failed": "job",
};

/** In a crash loop, a task counts as serving only when it has run this long, so that the level does not flap. */
const stableRunMs = 30_000;

/** Reports at most one problem for the service's tasks, and one for its update. */
export function serviceProblems(view: StoreView, service: Service, nowMs: number): Problem[] {
  if (service.pendingDelete || service.stopped) return [];
  const subject = serviceSubject(service);
  const health = evaluateService(view, service, nowMs);
  const { fault, updateFault } = health;
  const isOldRollback =
    updateFault?.kind === "rolled-back" &&
    !awaitsPerson(service) &&
    nowMs - timestampMs(service.updateStatus?.completedAt) > rollbackProblemTtlMs;
  const updateText = isOldRollback ? "" : updateFaultText(view, service, health);
  return [
    ...taskProblems(view, service, health, nowMs),
    ...(fault?.kind === "volume" ? strandedServiceProblems(view, service) : []),
    ...(updateText ? [problemOf(subject, "update", updateText)] : []),
  ];
}

function taskProblems(
  view: StoreView,
  service: Service,
  health: ServiceHealth,
  nowMs: number,
): Problem[] {
  if (isScaledToZero(service)) return scaledToZeroProblems(view, service);
  const { fault, serves } = health;
  if (fault === undefined) return [];
  const isUnstable =
    fault.kind === "crash-loop" &&
    runningTasks(view, service).every((task) => nowMs - (runningAtMs(task) ?? 0) < stableRunMs);
  const text = faultText(service, { ...health, fault: withoutRepeatedAdvice(view, fault) });
  const problem = problemOf(serviceSubject(service), kinds[fault.kind], text, tasksTopic);
  const isOutage = !isJob(service) && (!serves || isUnstable);
  return [escalateIf(isOutage, "outage", problem)];
}

// A volume whose host is lost has its own problem, which says what happens next.
function withoutRepeatedAdvice(view: StoreView, fault: Fault): Fault {
  if (fault.kind !== "volume" || !("task" in fault.cause)) return fault;
  const { task } = fault.cause;
  const volume = volumesOfTask(view, task).find((it) => isReportedUnreachable(view, it));
  if (volume === undefined || task.status === null) return fault;
  const status = { ...task.status, err: unreachableText(view, volume) };
  return { ...fault, cause: { ...fault.cause, task: { ...task, status } } };
}
