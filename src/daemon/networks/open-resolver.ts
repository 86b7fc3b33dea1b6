import { mkdirSync, openSync, statSync } from "node:fs";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { supervise } from "../../dns/control/supervisor.ts";
import { ResolverClient, type ResolverClientDeps } from "../../dns/resolver-client.ts";

/** Flags that reduce the resolver's memory use. */
const nodeFlags = ["--max-semi-space-size=1", "--v8-pool-size=1"];

/**
 * Creates the resolver's folder, and returns a path to it that is short enough for a unix socket. The descriptor stays
 * open. Call this before locking the exec root: a resolver of the previous release exits if the holder of that lock does
 * not have the folder open.
 */
export function openResolverFolder(execRoot: string): string {
  const folder = join(execRoot, "dns");
  mkdirSync(execRoot, { recursive: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return `/proc/${process.pid}/fd/${openSync(folder, "r")}`;
}

/** Connects the daemon with the DNS resolver process. */
export function openResolver(deps: Omit<ResolverClientDeps, "build" | "launch">): ResolverClient {
  const program = fileURLToPath(
    new URL(`resolver-main${extname(import.meta.url)}`, import.meta.url),
  );
  // Identifies a compatible resolver. The ctimes change with each installation, and a resolver in another mount
  // namespace might not see new sandboxes.
  const build = [
    ...[program, process.execPath].map(
      (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs,
    ),
    statSync("/proc/self/ns/mnt").ino,
  ].join("-");
  const launch = (predecessorPid = 0) =>
    supervise(
      [process.execPath, ...nodeFlags, program, build, String(predecessorPid)],
      deps.folder,
    );
  return new ResolverClient({ ...deps, build, launch });
}
