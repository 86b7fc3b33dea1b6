import { followApi } from "./proxy.ts";
import { rollbackDiff } from "./rollback-diff.ts";
import type { JsonRoute, SocketRoute } from "./route.ts";
import {
  deployDraft,
  fileText,
  previewDraft,
  removeNamedStack,
  stackText,
} from "./stacks/stack-routes.ts";
import { serveTerminal } from "./terminal.ts";

/** The POST requests that the console answers itself, by path. */
export const jsonRoutes: Readonly<Record<string, JsonRoute>> = {
  "/console/file-text": fileText,
  "/console/rollback-diff": rollbackDiff,
  "/console/stack/preview": previewDraft,
  "/console/stack/remove": removeNamedStack,
  "/console/stack/text": stackText,
};

/** The console's WebSockets, by path. */
export const socketRoutes: Readonly<Record<string, SocketRoute>> = {
  "/console/stream": followApi,
  "/console/stack/deploy": deployDraft,
  "/console/terminal": serveTerminal,
};
