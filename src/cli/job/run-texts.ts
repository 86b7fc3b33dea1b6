import type { JobRunJson } from "../../api/wire/run.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { zonedTime } from "../../client/text/local-time.ts";
import { formatAge, parseTime, truncated } from "../../client/text/units.ts";
import type { Column } from "../text/list.ts";

const cellLengthMax = 40;

export const runColumns: readonly Column[] = [
  ["RUN", "Name"],
  ["SERVICE", "Service", "hidden"],
  ["STATE", "State"],
  ["EXIT", "ExitCode"],
  ["CREATED", "Created"],
  ["DURATION", "Duration"],
  ["CAUSE", "Cause"],
  ["AUTHOR", "Author"],
  ["COMMAND", "Command"],
  ["NOTE", "Note"],
];

/** The cells for `runColumns`. */
export function runRow(run: JobRunJson, nowMs: number, isTruncated: boolean): string[] {
  const createdMs = parseTime(run.CreatedAt);
  const cell = (text: string) => (isTruncated ? truncated(text, cellLengthMax) : text);
  return [
    run.Name,
    run.Service,
    run.State,
    String(run.ExitCode ?? ""),
    formatAge(nowMs - createdMs),
    elapsedInWords((parseTime(run.EndedAt) || nowMs) - createdMs),
    causeText(run),
    run.Author,
    cell(run.Command?.join(" ") ?? ""),
    cell(run.StopReason ?? run.Error ?? ""),
  ];
}

/** When a scheduled job runs next; "" for other services. */
export function nextRunText({ JobStatus }: ServiceJson): string {
  return JobStatus?.NextExecution ? zonedTime(parseTime(JobStatus.NextExecution)) : "";
}

/** One line for each scheduled job among the services. */
export function nextRunLines(services: readonly ServiceJson[]): string[] {
  return services
    .filter(nextRunText)
    .map((service) => `Next run of ${service.Spec.Name}: ${nextRunText(service)}`);
}

/** How a run has ended. */
export function endText({ Name, State, StopReason, Error: error }: JobRunJson): string {
  if (State === "cancelled") return `run ${Name} was stopped, because ${StopReason}`;
  return State === "failed" ? `run ${Name} has failed: ${error}` : `run ${Name} has succeeded`;
}

/** What `job cancel` has achieved, given the run at its end. */
export function cancelText(run: JobRunJson): string {
  const { Name, State, ExitCode, Tasks, Service } = run;
  if (State !== "cancelled") return `Nothing was stopped: ${endText(run)}`;
  const subject = `Run ${Name} of ${Service} (${causeText(run)})`;
  if (Tasks.length === 0) return `${subject} was cancelled before it started`;
  const exit = ExitCode === undefined ? "" : ` with exit code ${ExitCode}`;
  return `${subject} was stopped${exit}, and may have done part of its work`;
}

function causeText({ Cause, Release, Kind }: JobRunJson): string {
  if (Kind === "attached") return "service run";
  if (Kind === "detached") return "service run -d";
  return Cause === "release" ? `release ${Release}` : Cause;
}
