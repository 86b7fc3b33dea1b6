import { accessSync } from "node:fs";
import type { ResolveHookSync } from "node:module";

/** The product's modules that would take real time or need real hosts, by the ends of their names. */
const standIns = {
  "node:fs/promises": "./files.js",
  "node:child_process": "./no-git.js",
  "/src/base/command.js": "./commands.js",
  "/src/base/kernel/mount-table.js": "./mount-table.js",
  "/src/base/kernel/sync-file-system.js": "./sync.js",
  "/src/operations/pause.js": "./pause.js",
  "/src/model/volumes/driver-options.js": "./volume-options.js",
  "/src/base/user-paths/file-step.js": "./file-step.js",
  "/src/worker/executor/await-listening.js": "./listening.js",
};

const product = new URL("../../../../src/", import.meta.url).href;

export const resolve = replacing(standIns, import.meta.url);

/** A hook that gives the product these files, relative to `base`, in place of its modules. */
export function replacing(files: Readonly<Record<string, string>>, base: string): ResolveHookSync {
  // A module that has moved would run unreplaced.
  for (const end of Object.keys(files).filter((name) => name.startsWith("/src/")))
    accessSync(new URL(`..${end}`, product));
  return (specifier, context, next) => {
    const found = next(specifier, context);
    const [, file] = Object.entries(files).find(([end]) => found.url.endsWith(end)) ?? [];
    if (file === undefined || !context.parentURL?.startsWith(product)) return found;
    return { url: new URL(file, base).href, shortCircuit: true };
  };
}
