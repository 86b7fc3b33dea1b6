import { isAboutVolume, isPull } from "../../api/syntax/reasons/kinds.ts";
import { pullNoteOf, taskReason } from "../../api/wire/reasons.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { capitalize } from "../../base/capitalize.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { compareNames } from "../../base/lists.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { parseTime, shortId, truncated } from "../../client/text/units.ts";
import {
  noNames,
  type ObjectNames,
  objectNames,
  taskLabel,
} from "../../operations/services/task-labels.ts";
import { formatPort } from "../../project/values/ports.ts";
import { type ListingFlags, printList, type Session } from "../session.ts";

export interface TaskListOptions extends ListingFlags {
  readonly trunc: boolean;
  /** False for `--no-resolve`: IDs are shown instead of names. */
  readonly resolve?: boolean;
}

/** Wide enough for an exit code and its cause. Longer errors are printed in full below the table. */
const errorLengthMax = 60;

const columns = [
  ["ID", "ID"],
  ["NAME", "Name"],
  ["IMAGE", "Image"],
  ["NODE", "Node"],
  ["DESIRED STATE", "DesiredState"],
  ["CURRENT STATE", "CurrentState"],
  ["ERROR", "Error"],
  ["PORTS", "Ports"],
] as const;

/** Prints tasks for `service ps` and `node ps`: sorted by slot, newest first, and older tasks of a slot with `\_`. */
export async function printTasks(
  session: Session,
  tasks: readonly TaskJson[],
  options: TaskListOptions,
): Promise<void> {
  const names = options.resolve === false ? noNames : await objectNames(session);
  printList(session, columns, taskRows(tasks, names, session.now(), options), options);
  const isTable = options.quiet !== true && (options.format ?? "table") === "table";
  const notes = isTable && options.trunc ? taskNotes(tasks, names.services) : [];
  if (notes.length > 0) session.print(`\n${notes.map(escapeControl).join("\n")}`);
}

/**
 * The footnotes of a task table: volume notes, local restarts, truncated errors in full (deduplicated), and warnings.
 */
export function taskNotes(tasks: readonly TaskJson[], services: ObjectNames["services"]): string[] {
  const current = tasks.filter(
    ({ DesiredState }) => DesiredState === "running" || DesiredState === "ready",
  );
  const volumeNotes = sortTasks(current.filter(hasVolumeNote), services).map(
    (task) => `${taskLabel(task, services)}: ${task.Status.Err}`,
  );
  const warnings = current
    .filter(hasWarning)
    .map(
      ({ ServiceID = "", Status }) =>
        `${services.get(ServiceID)?.name ?? ServiceID}: ${Status.Message}`,
    );
  const shown = new Set(current.filter(hasVolumeNote).map(errorOf));
  const longErrors = sortTasks(tasks, services).flatMap((task) => {
    const error = errorOf(task);
    if (error.length <= errorLengthMax || shown.has(error)) return [];
    shown.add(error);
    // Without this, the error of an undone release would read like the reason why the current task waits.
    const isReplaced = !current.includes(task) && current.some((other) => isSameSlot(task, other));
    return `${taskLabel(task, services)}${isReplaced ? " (an earlier task)" : ""}: ${error}`;
  });
  const restarts = sortTasks(current, services).flatMap((task) => {
    if (task.Status.LocalRestarts === undefined) return [];
    const { Count, ExitCode } = task.Status.LocalRestarts;
    const times = Count === 1 ? "once" : `${Count} times`;
    return `${taskLabel(task, services)}: its node restarted it ${times} while it had no leader; the last exit code was ${ExitCode}`;
  });
  return [...volumeNotes, ...restarts, ...longErrors, ...new Set(warnings)];
}

function isSameSlot(a: TaskJson, b: TaskJson): boolean {
  return a.ServiceID === b.ServiceID && (a.Slot ?? a.NodeID) === (b.Slot ?? b.NodeID);
}

function hasWarning(task: TaskJson): boolean {
  return taskReason(task) === "warning";
}

// The task's real error, if any. Excludes pull progress and warnings, which are copied to `Err` for Docker clients that
// do not show `Message`.
function errorOf(task: TaskJson): string {
  if (isPull(taskReason(task))) return "";
  return hasWarning(task) && task.Status.Err === task.Status.Message ? "" : (task.Status.Err ?? "");
}

function hasVolumeNote(task: TaskJson): boolean {
  return isAboutVolume(taskReason(task));
}

/** The rows of `service ps`. */
export function taskRows(
  tasks: readonly TaskJson[],
  names: ObjectNames,
  nowMs: number,
  options: TaskListOptions,
): string[][] {
  let previous = "";
  return sortTasks(tasks, names.services).map((task) => {
    const name = taskLabel(task, names.services);
    const isOlderTask = name === previous && (options.format ?? "table") === "table";
    previous = name;
    return taskRow(task, isOlderTask ? ` \\_ ${name}` : name, names.nodes, nowMs, options);
  });
}

function sortTasks(tasks: readonly TaskJson[], services: ObjectNames["services"]): TaskJson[] {
  const key = (task: TaskJson): string => taskLabel(task, services);
  return [...tasks].sort(
    (a, b) => compareNames(key(a), key(b)) || parseTime(b.CreatedAt) - parseTime(a.CreatedAt),
  );
}

function taskRow(
  task: TaskJson,
  name: string,
  nodeNames: ReadonlyMap<string, string>,
  nowMs: number,
  { trunc, format = "table" }: TaskListOptions,
): string[] {
  const image = task.Spec.ContainerSpec?.Image ?? "";
  const state = task.Status.State ?? "new";
  const error = errorOf(task);
  // Hide pull progress for a task that should no longer run: its node may have gone down mid-transfer.
  const shouldRun = task.DesiredState === "running" || task.DesiredState === "ready";
  const pulling = shouldRun ? pullNoteOf(task) : undefined;
  const elapsed = elapsedInWords(nowMs - parseTime(task.Status.Timestamp)).toLowerCase();
  // Only the default table has the notes below it.
  const shortError = format === "table" ? truncated(error, errorLengthMax) : error;
  return [
    trunc ? shortId(task.ID) : task.ID,
    name,
    trunc ? (image.split("@")[0] ?? image) : image,
    nodeNames.get(task.NodeID ?? "") ?? task.NodeID ?? "",
    capitalize(task.DesiredState ?? ""),
    capitalize(pulling ?? `${state} ${elapsed} ago`),
    error === "" ? "" : `"${trunc ? shortError : error}"`,
    (task.Status.PortStatus.Ports ?? []).map(formatPort).join(","),
  ];
}
