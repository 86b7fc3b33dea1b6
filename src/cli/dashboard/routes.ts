import { followApi } from "./proxy.ts";
import type { JsonRoute, SocketRoute } from "./route.ts";

/** The POST requests that the console answers itself, by path. */
export const jsonRoutes: Readonly<Record<string, JsonRoute>> = {};

/** The console's WebSockets, by path. */
export const socketRoutes: Readonly<Record<string, SocketRoute>> = {
  "/console/stream": followApi,
};
