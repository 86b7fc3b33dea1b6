import { readdirSync, readlinkSync } from "node:fs";
import { readText } from "../../../src/base/read-text.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";

/** The DNS resolvers of a test daemon's host, and the shells that supervise them. */
export function resolverProcesses({
  host,
}: Pick<TestDaemon, "host">): Record<"all" | "resolvers" | "supervisors", number[]> {
  const all = readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 0 && folderOf(pid) === `${host.stateDir}/x/dns`);
  const named = (name: string) =>
    all.filter((pid) => readText(`/proc/${pid}/comm`) === `${name}\n`);
  return { all, resolvers: named("skep-dns"), supervisors: named("bash") };
}

function folderOf(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return undefined; // The process has ended.
  }
}
