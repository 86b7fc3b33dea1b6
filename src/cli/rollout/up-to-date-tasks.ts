import type { TaskJson } from "../../api/wire/task.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { filterQuery, type Session } from "../session.ts";

/**
 * The tasks that have a service's present spec. Under Docker's name of this filter, skepd hides a task while an update is
 * being judged (docs/decisions/0080), so that name is only for dockerd, which knows no other.
 */
export async function upToDateTasks(
  { client }: Pick<Session, "client">,
  serviceId: string,
): Promise<TaskJson[]> {
  const list = (name: string) =>
    client.tasks.list({ filters: filterQuery([], { service: [serviceId], [name]: ["true"] }) });
  try {
    return await list("up-to-date");
  } catch (error) {
    if (!hasReason(error, "unknown-filter")) throw error;
    return await list("_up-to-date");
  }
}
