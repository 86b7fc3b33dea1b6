import type { TaskJson } from "../../api/wire/task.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { filterQuery, type Session } from "../session.ts";

export type TaskFilters = Readonly<Record<string, readonly string[]>>;

/** Reads what the judge needs: a service, the tasks that have its present spec, and the nodes. */
export async function observe(session: Session, serviceId: string) {
  const service = await session.client.services.inspect(serviceId, { status: true });
  const tasks = await listUpToDate(session, { service: [serviceId] });
  return { service, tasks, nodes: await session.client.nodes.list() };
}

/** The tasks that match the filters, and have the present spec of their service. */
export function listUpToDate({ client }: Session, filters: TaskFilters): Promise<TaskJson[]> {
  const list = (name: string) =>
    client.tasks.list({ filters: filterQuery([], { ...filters, [name]: ["true"] }) });
  return list("up-to-date").catch((error: unknown) => {
    if (!hasReason(error, "unknown-filter")) throw error;
    // Docker's name is only for dockerd: under it, skepd hides a task while an update is judged (docs/decisions/0080).
    return list("_up-to-date");
  });
}
