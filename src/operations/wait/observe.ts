import type { TaskJson } from "../../api/wire/task.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { encodeFilters, type Filters } from "../../client/routes/filters.ts";
import type { OperationSession } from "../session.ts";

/** Fetches the inputs of `convergenceOf`: the service, its up-to-date tasks, and the nodes. */
export async function observeService(session: OperationSession, serviceId: string) {
  const service = await session.client.services.inspect(serviceId, { status: true });
  const tasks = await listUpToDate(session, { service: [serviceId] });
  return { service, tasks, nodes: await session.client.nodes.list() };
}

/** Lists the matching tasks that have their service's current spec. */
export function listUpToDate({ client }: OperationSession, filters: Filters): Promise<TaskJson[]> {
  const list = (name: string) =>
    client.tasks.list({ filters: encodeFilters({ ...filters, [name]: ["true"] }) });
  return list("up-to-date").catch((error: unknown) => {
    if (!hasReason(error, "unknown-filter")) throw error;
    // Use Docker's filter name only as a fallback for dockerd. With that name, skepd hides a task while an update is
    // being evaluated (docs/decisions/0080).
    return list("_up-to-date");
  });
}
