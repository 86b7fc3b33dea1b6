import { followApi } from "./proxy.ts";
import { releaseDiff, rollBackStack, undoRelease } from "./release-routes.ts";
import { rollbackDiff } from "./rollback-diff.ts";
import type { JsonRoute, SocketRoute } from "./route.ts";
import { changeImage } from "./service-image.ts";
import {
  deployDraft,
  fileText,
  previewDraft,
  removeNamedStack,
  stackText,
} from "./stack-routes.ts";
import { serveTerminal } from "./terminal.ts";

/** The POST requests that the console answers itself, by path. */
export const jsonRoutes: Readonly<Record<string, JsonRoute>> = {
  "/console/file-text": fileText,
  "/console/release/diff": releaseDiff,
  "/console/release/rollback": rollBackStack,
  "/console/release/undo": undoRelease,
  "/console/rollback-diff": rollbackDiff,
  "/console/service-image": changeImage,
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
