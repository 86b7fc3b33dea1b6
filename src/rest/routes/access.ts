import { ok } from "../http/reply.ts";
import type { Route } from "../http/request.ts";

/** GET /access/whoami, which is not part of Docker's API. */
export const accessRoutes: readonly Route[] = [
  {
    method: "GET",
    pattern: "/access/whoami",
    handler: async (_, { identity }) => ok(identity ?? null),
  },
];
