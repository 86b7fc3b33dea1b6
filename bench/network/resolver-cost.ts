import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { resolverProcesses } from "../../test/support/networks/resolver-processes.ts";
import { proportionalMegabytes } from "../memory.ts";

/** It includes one repair of the sandboxes. */
const idleMs = 30_000;

/** The memory of a node's DNS resolver and its supervisor. */
export function resolverMemory(daemon: TestDaemon): string {
  const megabytes = (field: "Pss" | "Pss_Anon") =>
    proportionalMegabytes(resolverProcesses(daemon).all, field).toFixed(1);
  return `${megabytes("Pss")} MB of PSS, of which ${megabytes("Pss_Anon")} MB are anonymous`;
}

/** The CPU time that both take without queries. */
export async function idleCpu(daemon: TestDaemon): Promise<string> {
  const nanos = () =>
    resolverProcesses(daemon)
      .all.flatMap((pid) =>
        readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
      )
      .reduce((sum, path) => sum + Number.parseInt(readFileSync(path, "utf8"), 10), 0);
  const before = nanos();
  await pause(idleMs);
  return `${((nanos() - before) / 1e4 / idleMs).toFixed(2)} % of a core`;
}
