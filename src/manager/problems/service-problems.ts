import type { Problem } from "../../gen/skep/Problem.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { isJob } from "../../model/service-mode.ts";
import { timestampMs } from "../../model/time.ts";
import type { StoreView } from "../../store/store-view.ts";
import { causeOf } from "../failures/task-failure.ts";
import { isUnassigned, observedAtMs, shouldRun } from "../orchestrator/task-facts.ts";
import { isPaused, isRollback, startedAtMs } from "../orchestrator/updates/update-status.ts";
import { judgeService } from "./judge-service.ts";
import { patienceMs } from "./judge-slot.ts";
import { problemOf, serviceSubject, undoneMs } from "./problem.ts";

/** Pure: at most one problem of the service's tasks, and one of its update. */
export function serviceProblems(view: StoreView, service: Service, nowMs: number): Problem[] {
  if (service.pendingDelete || service.stopped) return [];
  const subject = serviceSubject(service);
  const named = `${isJob(service) ? "job" : "service"} ${subject.name}`;
  const { fault } = judgeService(view, service, nowMs);
  const ofUpdate = isJob(service) ? undefined : updateFault(view, service, nowMs);
  return [
    ...(fault ? [problemOf(subject, fault.kind, `${named} ${fault.text}`, "tasks")] : []),
    ...(ofUpdate ? [problemOf(subject, "update", `${named}: ${ofUpdate}`)] : []),
  ];
}

function updateFault(view: StoreView, service: Service, nowMs: number): string | undefined {
  const { updateStatus: status, previousSpec } = service;
  if (status === null) return undefined;
  // Only a rollback that nobody has asked for discards the spec that it undoes.
  const isAutomatic = previousSpec === null;
  if (isPaused(service) || (isRollback(service) && isAutomatic)) {
    const [, taskId = ""] = /\btask (\w+)$/.exec(status.message) ?? [];
    const task = view.get("task", taskId);
    const record = service.failures?.records.find((failure) => failure.taskId === taskId);
    return [status.message, task ? causeOf(task) : record?.cause].filter(Boolean).join(": ");
  }
  if (status.state === "ROLLBACK_COMPLETED" && isAutomatic) {
    if (nowMs - timestampMs(status.completedAt) > undoneMs) return undefined;
    const record = service.failures?.records.findLast(
      ({ at }) => Math.abs(startedAtMs(service) - timestampMs(at)) < patienceMs,
    );
    // The message has the cause only if the tasks have failed by their answers.
    const cause = /^rollback completed after (.*)/.exec(status.message)?.[1] ?? record?.cause;
    return ["its update has failed and was rolled back", cause].filter(Boolean).join(": ");
  }
  if (status.state !== "UPDATING" && status.state !== "ROLLBACK_STARTED") return undefined;
  const tasks = view.tasksOfService(service.id);
  if (tasks.some((task) => nowMs - observedAtMs(task) <= patienceMs)) return undefined;
  const waiting = tasks.find((task) => shouldRun(task) && isUnassigned(task) && task.status?.err);
  return waiting && `its update does not go on: ${waiting.status?.err}`;
}
