import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  endedByItself,
  observedState,
  specVersionOf,
} from "../../../../manager/orchestrator/task-queries.ts";
import {
  awaitsPerson,
  isUpdating,
  startedAtMs,
} from "../../../../manager/orchestrator/update-status.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { updateReasonOf } from "../../../../model/reasons.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { pauseAdvice } from "../../../../model/specs/pause-advice.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { causeOf } from "../task-failures/task-failure.ts";
import type { ServiceHealth } from "./evaluate-service.ts";
import { progressTimeoutMs } from "./evaluate-slot.ts";
import type { Cause } from "./fault.ts";

/** Describes the fault of a service's tasks. "" if there is none. */
export function faultText(service: Service, { fault, running, wanted }: ServiceHealth): string {
  const name = titleOf(service);
  const tasks = `runs ${running} of ${wanted} tasks`;
  const andTasks = isJob(service) || running >= wanted ? "" : `, and ${tasks}`;
  if (fault === undefined) return "";
  switch (fault.kind) {
    case "crash-loop":
      return `${name} keeps failing${andTasks}: ${causeText(fault.cause)}`;
    case "volume":
      return `${name} waits for its volume${andTasks}: ${causeText(fault.cause)}`;
    case "replicas":
      return `${name} ${tasks}: ${causeText(fault.cause)}`;
    case "job-waits":
      return `${name} does not run: ${causeText(fault.cause)}`;
    case "outage":
      return `${name} ${tasks}, but fails its requests: they get 5xx or no answer`;
    case "job-overdue":
      return `${name} has been running since ${new Date(fault.sinceMs).toISOString().slice(0, 19)}Z, which keeps later runs from starting: give it a limit with --job-timeout, or restart it with "skep service update --force ${service.spec?.annotations?.name}"`;
    case "job-failed-before":
      return `${name} runs again, but its previous run has failed: ${fault.run.cause}`;
    case "job-failed":
      return `${name} has failed: ${endText(fault.task)}`;
  }
}

/** Describes what an unready service is waiting for. "" if unknown. */
export function waitText(
  service: Service,
  { troubled: mostTellingTask, fault, updateFault }: ServiceHealth,
): string {
  if (mostTellingTask !== undefined) return causeOf(mostTellingTask);
  if (updateFault?.kind === "held") return service.updateStatus?.message ?? "";
  const detail = isUpdating(service) ? updateReasonOf(service)?.detail : "";
  const cause = fault && "cause" in fault ? fault.cause : undefined;
  // The failure of an earlier spec's task says nothing about why this spec is not ready.
  const isOfEarlierSpec =
    cause?.kind === "failure" && specVersionOf(cause.task) !== specVersionOf(service);
  return detail || (cause && !isOfEarlierSpec ? causeText(cause) : "");
}

/** Describes the fault of a service's update. "" if there is none. */
export function updateFaultText(view: StoreView, service: Service, health: ServiceHealth): string {
  const { updateFault: fault, ready, wanted } = health;
  const sentence = (...parts: (string | undefined)[]) =>
    [titleOf(service), ...parts].filter(Boolean).join(": ");
  const message = service.updateStatus?.message;
  if (fault === undefined) return "";
  if (!("taskId" in fault)) {
    if (fault.kind === "held") return sentence(message);
    return sentence(
      "its update does not go on",
      waitText(service, health) || `${ready} of ${wanted} tasks are ready`,
    );
  }
  const reason = updateReasonOf(service);
  const badResponseText =
    reason?.kind === "bad-answers" && `task ${fault.taskId} answered ${reason.detail}`;
  const failure = badResponseText ? undefined : failureText(view, service, fault.taskId);
  if (fault.kind === "paused") return `${sentence(message, failure)}; ${pauseAdvice(service)}`;
  if (fault.kind === "rolled-back" && awaitsPerson(service))
    return `${sentence(message, failure)}; to accept the version that runs, run \`skep service update ${nameOf(service)}\``;
  if (fault.kind !== "rolled-back" || reason?.kind === "rollback-failed")
    return sentence(message, failure);
  return sentence("its update has failed and was rolled back", badResponseText || failure);
}

/** Describes why a task ended unexpectedly. */
export function endText(task: Task): string {
  return endedByItself(task) ? causeOf(task) : task.status?.err || "its node was lost or drained";
}

/** Such as "job backup". */
export function titleOf(service: Service): string {
  return `${isJob(service) ? "job" : "service"} ${service.spec?.annotations?.name ?? service.id}`;
}

function failureText(view: StoreView, service: Service, taskId: string): string | undefined {
  const task = view.get("task", taskId);
  if (task !== undefined) return causeOf(task);
  // The task is gone. Use its failure record, or else the last record from around the start of the update.
  const records = service.failures?.records.filter(({ isKill }) => !isKill) ?? [];
  const record =
    records.find((failure) => failure.taskId === taskId) ??
    records.findLast(
      ({ at }) => Math.abs(startedAtMs(service) - timestampMs(at)) < progressTimeoutMs,
    );
  return record?.cause;
}

function causeText(cause: Cause): string {
  switch (cause.kind) {
    case "failure":
    case "blocked":
      return causeOf(cause.task);
    case "stuck":
      return `a task does not get beyond the state ${observedState(cause.task).toLowerCase()}`;
    case "node-down":
      return `node ${hostnameOf(cause.node)} is down`;
    case "given-up":
      return `${cause.after ? causeText(cause.after) : "a task was stopped"}, and its restart policy allows no further attempt`;
    case "no-match":
      return "no node meets its constraints";
    case "no-active-node":
      return "all nodes that meet its constraints are down, drained or paused";
  }
}
