import { hasReason } from "../../client/routes/api-error.ts";
import { filterQuery, type Session } from "../session.ts";

/** Reads what the judge needs: a service, the tasks that have its present spec, and the nodes. */
export async function observe({ client }: Session, serviceId: string) {
  const service = await client.services.inspect(serviceId, { status: true });
  const list = (name: string) =>
    client.tasks.list({ filters: filterQuery([], { service: [serviceId], [name]: ["true"] }) });
  const tasks = await list("up-to-date").catch((error: unknown) => {
    if (!hasReason(error, "unknown-filter")) throw error;
    // Docker's name is only for dockerd: under it, skepd hides a task while an update is judged (docs/decisions/0080).
    return list("_up-to-date");
  });
  return { service, tasks, nodes: await client.nodes.list() };
}
