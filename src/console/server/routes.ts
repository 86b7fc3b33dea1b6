import { deployDraft, fileText, previewDraft, stackFiles } from "./draft-routes.ts";
import { nodeRoutes } from "./node-routes.ts";
import { followApi } from "./proxy.ts";
import { releaseDiff, rollBackStack, undoRelease } from "./release-routes.ts";
import type { JsonRoute, SocketRoute } from "./route.ts";
import { serviceRoutes } from "./service-routes.ts";
import { removeNamedStack } from "./stack-removal.ts";
import { serveTerminal } from "./terminal.ts";
import { volumeRoutes } from "./volume-routes.ts";

/** The POST requests that the console answers itself, by path. */
export const jsonRoutes: Readonly<Record<string, JsonRoute>> = {
  ...nodeRoutes,
  ...serviceRoutes,
  ...volumeRoutes,
  "/console/file-text": fileText,
  "/console/release/diff": releaseDiff,
  "/console/release/rollback": rollBackStack,
  "/console/release/undo": undoRelease,
  "/console/stack/files": stackFiles,
  "/console/stack/preview": previewDraft,
  "/console/stack/remove": removeNamedStack,
};

/** The console's WebSockets, by path. */
export const socketRoutes: Readonly<Record<string, SocketRoute>> = {
  "/console/stream": followApi,
  "/console/stack/deploy": deployDraft,
  "/console/terminal": serveTerminal,
};
