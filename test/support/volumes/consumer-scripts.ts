import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import type { TestCluster } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";

/**
 * Runs a program that finds the cluster by DOCKER_HOST, as Docker's clients do. Resolves with its output, or rejects
 * with it if the program fails.
 */
export async function runScript(
  cluster: TestCluster,
  file: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(file, args, {
    timeoutMs: 290_000,
    env: { ...clusterEnvironment(cluster), ...env },
  });
  assert.equal(exitCode, 0, `${file} ${args.join(" ")}: ${stdout}\n${stderr}`);
  return stdout;
}

/**
 * The environment for such a program. DOCKER_HOST, WORKER_HOST and SPARE_HOST are the first daemon, worker and spare
 * host, if they exist.
 */
export function clusterEnvironment(cluster: TestCluster): Record<string, string> {
  const url = (daemon: TestDaemon | undefined): string => (daemon ? `unix://${daemon.socket}` : "");
  const first = must(cluster.daemons[0], "a daemon");
  const [worker] = cluster.workers;
  const [spare] = cluster.spares;
  return {
    PATH: process.env["PATH"] ?? "",
    HOME: first.host.stateDir,
    LANG: "C.UTF-8",
    PYTHONDONTWRITEBYTECODE: "1",
    DOCKER_HOST: url(first),
    WORKER_HOST: url(worker),
    SPARE_HOST: url(spare),
    MANAGER_ADDRESS: `${first.host.ip}:2377`,
    SPARE_ADDRESS: spare?.host.ip ?? "",
  };
}
