import type { ServiceJson } from "../../api/wire/service.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { ApiError, hasStatus, ignoring } from "../../client/routes/api-error.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { shortId } from "../../client/text/units.ts";
import type { ObjectNames } from "../../operations/services/task-labels.ts";
import { noNames, objectNames, taskLabel } from "../../operations/services/task-labels.ts";
import type { LogTarget } from "../logs/merged-lines.ts";
import { type LineFlags, printLines } from "../logs/print-lines.ts";
import { stackLogTarget } from "../logs/stack-logs.ts";
import { copyLogs, type LogFlags } from "../output/logs.ts";
import { type ProjectFlags, projectStack } from "../project/open-project.ts";
import type { Session } from "../session.ts";

export interface ServiceLogOptions extends ProjectFlags, LineFlags {
  /** False for `--no-resolve`: IDs are shown instead of names. */
  resolve: boolean;
  /** False for `--no-task-ids`. */
  taskIds: boolean;
  trunc: boolean;
}

const taskIdKey = "com.docker.swarm.task.id";

/** Runs `service logs` for a service, or for a task when no service has that name. */
export async function showLogs(
  session: Session,
  name: string,
  options: ServiceLogOptions,
): Promise<void> {
  const source = await findSource(session, name).catch(async (error: unknown) => {
    const isMissing = hasStatus(error, 404);
    const target = isMissing ? await findRemovedServiceLogs(session, name, options) : undefined;
    if (target === undefined) throw error;
    return target;
  });
  const isRemovedService = !("tasks" in source);
  if (isRemovedService || options.format) return await printLines(session, source, options);
  const { tasks, tty } = source;
  // TTY output is not framed, so matches could not be distinguished from warnings. Use JSON lines instead.
  // Those also tell matches from their context.
  const hasContext = options.contextLines ?? options.beforeContext ?? options.afterContext;
  if ((tty && options.grep) || hasContext) return await printLines(session, source, options);
  const { resolve, taskIds, trunc, raw, ...flags } = options;
  let names = resolve ? await objectNames(session) : noNames;
  if (resolve && tasks.some(({ NodeID }) => NodeID && !names.nodes.has(NodeID)))
    session.warn(
      `some tasks of ${name} ran on a node that was removed, and their logs went with it`,
    );
  const tasksById = new Map(tasks.map((task) => [task.ID, task] as const));
  const requested = new Set<string>();
  // While following, lines can come from tasks and nodes that did not exist at the start.
  const fetchTask = async (taskId: string): Promise<void> => {
    if (!resolve || tasksById.has(taskId) || requested.has(taskId)) return;
    requested.add(taskId);
    const task = await session.client.tasks.inspect(taskId).catch(() => undefined);
    if (task === undefined) return;
    tasksById.set(taskId, task);
    if (!names.nodes.has(task.NodeID ?? "")) names = await objectNames(session);
  };
  const prefix: LogFlags["prefix"] = async (details) => {
    await fetchTask(details.get(taskIdKey) ?? "");
    return sourceLabel(details, tasksById, names, { resolve, taskIds, trunc });
  };
  const labelling = raw === true || tty ? {} : { prefix };
  // `kept` includes the logs of removed tasks.
  await copyLogs(session, source, { ...flags, tty, merged: true, kept: true, ...labelling });
}

/**
 * Finds the logs of a removed service, trying the project's stack and each "_" prefix of the name. A failed first
 * deploy removes its services just when their logs are needed most.
 */
export async function findRemovedServiceLogs(
  session: Session,
  name: string,
  flags: ProjectFlags,
): Promise<LogTarget | undefined> {
  const isServiceName = /^[\w-]{1,63}$/.test(name);
  const underscores = isServiceName ? [...name.matchAll(/_/g)] : [];
  const prefixes = underscores.map(({ index }) => name.slice(0, index));
  const localStack = await projectStack(flags).catch(() => undefined);
  for (const stack of new Set([localStack, ...prefixes])) {
    const target = stack && (await stackLogTarget(session, stack, [name]).catch(() => undefined));
    if (target) return target;
  }
  return undefined;
}

/**
 * The label of the task that wrote a line, such as "web.1.4xmq1v2dgexl@node-a". `details` are the attributes of
 * the line.
 */
export function sourceLabel(
  details: ReadonlyMap<string, string>,
  tasks: ReadonlyMap<string, TaskJson>,
  names: ObjectNames,
  options: { readonly resolve: boolean; readonly taskIds: boolean; readonly trunc: boolean },
): string {
  const taskId = details.get(taskIdKey) ?? "";
  const nodeId = details.get("com.docker.swarm.node.id") ?? "";
  const short = (id: string): string => (options.trunc ? shortId(id) : id);
  const task = tasks.get(taskId);
  const node = names.nodes.get(nodeId) ?? short(nodeId);
  const removedTaskName = details.get("com.docker.swarm.task.name")?.replace(`.${taskId}`, "");
  const label = task === undefined ? removedTaskName : taskLabel(task, names.services);
  if (!options.resolve || !label) return escapeControl(`${short(taskId)}@${node}`);
  return escapeControl(`${options.taskIds ? `${label}.${short(taskId)}` : label}@${node}`);
}

async function findSource(
  session: Session,
  name: string,
): Promise<LogTarget & { tasks: readonly TaskJson[]; tty: boolean }> {
  try {
    const service: ServiceJson = await session.client.services.inspect(name);
    const filters = JSON.stringify({ service: { [service.ID]: true } });
    const tasks = await session.client.tasks.list({ filters });
    const tty = service.Spec.TaskTemplate.ContainerSpec?.TTY ?? false;
    return { kind: "services", id: service.ID, tasks, tty };
  } catch (error) {
    if (!hasStatus(error, 404)) throw error;
    const task = await session.client.tasks.inspect(name).catch(ignoring(404));
    if (task === undefined) throw new ApiError(404, `no such task or service: ${name}`);
    const tty = task.Spec.ContainerSpec?.TTY ?? false;
    return { kind: "tasks", id: task.ID, tasks: [task], tty };
  }
}
