import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { Reply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import { noFilters } from "../translate/cluster/list-filters.ts";
import { serviceLogsReply } from "./service-logs.ts";

/** The logs of a whole stack, which are not part of Docker's API. */
export const stackLogRoutes: readonly Route[] = [
  { method: "GET", pattern: "/stacks/{name}/logs", handler: logs, cluster: true },
];

async function logs(request: RestRequest, context: RestContext): Promise<Reply> {
  const stack = { name: param(request, "name"), services: request.query.getAll("service") };
  const filters = { ...noFilters, labels: [`${stackLabel}=${stack.name}`] };
  const { services } = await context.backend.cluster.listServices({ filters });
  const isWanted = (name = "") => stack.services.length === 0 || stack.services.includes(name);
  // The leader finds the nodes that have running tasks by these IDs.
  const serviceIds = services.flatMap(({ id, spec }) =>
    isWanted(spec?.annotations?.name) ? id : [],
  );
  return serviceLogsReply(request, context, { serviceIds, taskIds: [], stack, tty: false });
}
