import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { NodeJson } from "../../api/wire/node.ts";
import { mayRun, type TaskJson } from "../../api/wire/task.ts";
import { byText } from "../../base/lists.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { encodeFilters, type Filters } from "../../client/routes/filters.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { pause } from "../pause.ts";
import { type OperationSession, warning } from "../session.ts";
import { listUpToDate } from "./observe.ts";

// The reads in this file only lead to warnings, so their failure must not fail a command that has done its work.

const pollMs = 250;

/** A node with tasks that it has not yet reported as stopped. */
export interface NodeTasks {
  readonly hostname: string;
  readonly state: NodeJson["Status"]["State"];
  readonly count: number;
}

/** Counts, per node, the tasks that may still be running. */
export function tasksByNode(tasks: readonly TaskJson[], nodes: readonly NodeJson[]): NodeTasks[] {
  const byNode = Map.groupBy(tasks.filter(mayRun), ({ NodeID = "" }) => NodeID);
  return nodes
    .filter(({ ID }) => byNode.has(ID))
    .map(({ ID, Description, Status }) => ({
      hostname: escapeControl(Description.Hostname || ID),
      state: Status.State,
      count: byNode.get(ID)?.length ?? 0,
    }))
    .sort((a, b) => byText(a.hostname, b.hostname));
}

/** Whether all remaining tasks are on down nodes, which makes waiting pointless. */
export function isOnlyOnDownNodes(stops: readonly NodeTasks[]): boolean {
  return stops.every(({ state }) => state === "down");
}

export function hostnamesOf(stops: readonly NodeTasks[]): string {
  return stops.map(({ hostname }) => hostname).join(", ");
}

/**
 * Warns about each unreachable node that may still run tasks. If there are any, returns a caveat for the command's
 * final message.
 */
export function warnOfUnreachable(
  session: OperationSession,
  owner: string,
  stops: readonly NodeTasks[],
): string | undefined {
  const unreachable = stops.filter(({ state }) => state !== "ready");
  for (const { hostname, count } of unreachable) {
    const tasks = count === 1 ? "1 task" : `${count} tasks`;
    session.emit(
      warning(
        `node ${hostname} is unreachable, so ${tasks} of ${owner} may run there until its daemon reaches the managers`,
      ),
    );
  }
  return unreachable.length > 0 ? `${hostnamesOf(unreachable)} may still run old tasks` : undefined;
}

/**
 * Tasks that were scaled down or are outdated, and have not stopped yet. Excludes tasks replaced only because of a
 * failover.
 */
async function readObsoleteTasks(session: OperationSession, filters: Filters): Promise<TaskJson[]> {
  const stopping = (await readTasks(session, filters)).filter(
    (task) => mayRun(task) && ["shutdown", "remove"].includes(task.DesiredState ?? ""),
  );
  if (stopping.length === 0) return [];
  const upToDate = await listUpToDate(session, filters).catch(() => []);
  const ids = new Set(upToDate.map(({ ID }) => ID));
  return stopping.filter(({ ID, DesiredState }) => DesiredState === "remove" || !ids.has(ID));
}

/**
 * Returns the nodes that still run obsolete tasks of the service. Waits until `untilMs` while any of them is ready,
 * because a just-partitioned node looks the same as one whose tasks are in their stop grace period.
 */
export async function awaitStops(
  session: OperationSession,
  serviceId: string,
  untilMs: number,
): Promise<NodeTasks[]> {
  for (;;) {
    const tasks = await readObsoleteTasks(session, { service: [serviceId] });
    const stops =
      tasks.length > 0 ? tasksByNode(tasks, await session.client.nodes.list().catch(() => [])) : [];
    const isConclusive = stops.every(({ state }) => state !== "ready");
    if (isConclusive || session.now() >= untilMs || !(await pause(session.interrupted, pollMs)))
      return stops;
  }
}

/** `warnOfUnreachable` for the obsolete tasks of a service or stack. */
export async function warnOfObsoleteTasks(
  session: OperationSession,
  kind: "service" | "stack",
  name: string,
): Promise<string | undefined> {
  const filters = kind === "stack" ? stackFilters(name) : { service: [name] };
  const stops = await onUnreachableNodes(session, filters, readObsoleteTasks);
  return warnOfUnreachable(session, `${kind} ${name}`, stops);
}

/** `warnOfUnreachable` for all tasks of a stack. */
export async function warnOfRemovedStack(session: OperationSession, name: string): Promise<void> {
  const stops = await onUnreachableNodes(session, stackFilters(name), readTasks);
  warnOfUnreachable(session, `stack ${name}`, stops);
}

/** Removes a service, and warns of the unreachable nodes that have its tasks. */
export async function removeService(
  session: OperationSession,
  ref: string,
  name = ref,
  extras?: RequestExtras,
): Promise<void> {
  // The filter works only while the service exists.
  const stops = await onUnreachableNodes(session, { service: [ref] }, readTasks);
  await session.client.services.remove(ref, extras);
  warnOfUnreachable(session, `service ${name}`, stops);
}

async function onUnreachableNodes(
  session: OperationSession,
  filters: Filters,
  read: typeof readTasks,
): Promise<NodeTasks[]> {
  const nodes = await session.client.nodes.list().catch(() => []);
  const unreachable = nodes.filter(({ Status }) => Status.State !== "ready");
  return unreachable.length === 0 ? [] : tasksByNode(await read(session, filters), unreachable);
}

function readTasks({ client }: OperationSession, filters: Filters): Promise<TaskJson[]> {
  return client.tasks.list({ filters: encodeFilters(filters) }).catch(() => []);
}

function stackFilters(name: string): Filters {
  return { label: [`${stackLabel}=${name}`] };
}
