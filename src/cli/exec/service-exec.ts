import type { Command } from "commander";
import { failedPrecondition } from "../../base/errors.ts";
import { ApiError, ignoring } from "../../client/routes/api-error.ts";
import { filterQuery, type OpenSession, type Session } from "../session.ts";
import { addExec } from "./exec.ts";

/** Adds `skep service exec` */
export function addServiceExec(service: Command, open: OpenSession): void {
  addExec(service, open, {
    description:
      "Run a command in a task on any node; name a service, a slot such as web.2, or a task's ID",
    argument: "<service>",
    find: async (session, name) => ({ kind: "tasks", id: await taskIdOf(session, name) }),
  });
}

/** Accepts SERVICE, SERVICE.SLOT, SERVICE.NODE_ID, the name of a task's container, and a task's ID. */
export async function taskIdOf({ client }: Session, name: string): Promise<string> {
  // A container is named SERVICE.SLOT.TASK_ID.
  const [service = "", slot, taskId] = name.split(".");
  if (taskId !== undefined) return taskId;
  const filters = filterQuery([], { service: [service] });
  const tasks = await client.tasks.list({ filters }).catch(ignoring(404));
  if (tasks === undefined) {
    const task = await client.tasks.inspect(name).catch(ignoring(404));
    if (task === undefined) throw new ApiError(404, `no such task or service: ${name}`);
    return task.ID;
  }
  // A job's running tasks have the desired state "complete".
  const candidates = tasks
    .filter(({ DesiredState }) => DesiredState === "running" || DesiredState === "complete")
    .filter(
      ({ Slot = 0, NodeID }) => slot === undefined || slot === String(Slot) || slot === NodeID,
    )
    .sort((a, b) => (a.Slot ?? 0) - (b.Slot ?? 0));
  const inState = (state: string) => candidates.find(({ Status }) => Status.State === state);
  const task = inState("running") ?? inState("starting");
  if (task !== undefined) return task.ID;
  throw failedPrecondition(`${name} has no running task; see \`skep service ps ${service}\``);
}
