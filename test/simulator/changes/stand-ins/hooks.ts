import type { ResolveHookSync } from "node:module";
import { replacing } from "../../data/stand-ins/hooks.ts";

/** The product's modules that would take real time, by the ends of their names. */
const standIns = {
  "node:fs/promises": "../../data/stand-ins/files.js",
  "/src/operations/pause.js": "../../data/stand-ins/pause.js",
  "/src/operations/build/send-build.js": "./builder.js",
  "/src/console/server/request-session.js": "./request-session.js",
  "/src/cli/exec/attach-run.js": "./attach-run.js",
  "/src/operations/project/git-commit.js": "./git.js",
  "/src/project/checkout/git-ignored.js": "./git.js",
};

export const resolve: ResolveHookSync = replacing(standIns, import.meta.url);
