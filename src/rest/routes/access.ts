import { actionsMax } from "../../api/wire/actions.ts";
import { badRequest } from "../http/http-error.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";

/** The routes that tell callers their rights. They are not part of Docker's API. */
export const accessRoutes: readonly Route[] = [
  {
    method: "GET",
    pattern: "/access/whoami",
    handler: async (_, { identity }) => ok(identity ?? null),
  },
  { method: "GET", pattern: "/access/actions", handler: listActions },
];

async function listActions({ query }: RestRequest, context: RestContext): Promise<Reply> {
  const requested = query.getAll("action");
  if (requested.length > actionsMax)
    throw badRequest(`at most ${actionsMax} actions are checked at once`);
  return ok((await context.allowedActions?.(requested)) ?? requested);
}
