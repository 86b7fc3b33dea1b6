import type { ResolveHook } from "node:module";

/** The product's modules that would take real time, by the ends of their names. */
const standIns = {
  "node:fs/promises": "./files.js",
  "node:child_process": "./no-git.js",
  "/src/base/command.js": "./commands.js",
  "/src/base/kernel/sync-file-system.js": "./sync.js",
  "/src/cli/pause.js": "./pause.js",
};

export const resolve: ResolveHook = async (specifier, context, next) => {
  const found = await next(specifier, context);
  const [, file] = Object.entries(standIns).find(([end]) => found.url.endsWith(end)) ?? [];
  if (file === undefined || !context.parentURL?.includes("/dist/src/")) return found;
  return { url: new URL(file, import.meta.url).href, shortCircuit: true };
};
