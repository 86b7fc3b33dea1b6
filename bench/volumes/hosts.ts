import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { nodeIdOf, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../test/support/cluster/test-daemon.ts";

const commandTimeoutMs = 1_800_000;

/** A manager with a backup repository in a folder, and two workers. A volume begins on `source`. */
export interface BenchHosts {
  readonly cluster: TestCluster;
  readonly source: TestDaemon;
  readonly target: TestDaemon;
  /** Runs skep on the manager, with time for large volumes. */
  readonly skep: (...args: string[]) => Promise<string>;
}

/** Runs a benchmark on new hosts, and removes them afterwards. */
export async function withHosts(run: (hosts: BenchHosts) => Promise<void>): Promise<void> {
  const cluster = await TestCluster.create({ managers: 1, workers: 2 });
  process.once("SIGINT", () => void cluster.destroy().finally(() => process.exit(130)));
  try {
    const { first, workers } = cluster;
    const skep = async (...args: string[]): Promise<string> => {
      const all = ["-H", `unix://${first.socket}`, ...args];
      return (await runCommand(binaries.skep, all, { timeoutMs: commandTimeoutMs })).stdout;
    };
    const [password, folder] = [
      join(first.host.stateDir, "password"),
      join(first.host.stateDir, "backups"),
    ];
    writeFileSync(password, "bench");
    mkdirSync(folder);
    await skep("secret", "create", "password", password);
    await skep("swarm", "repository", "set", folder, "--password-secret", "password");
    const [source, target] = [must(workers[0], "a worker"), must(workers[1], "a worker")];
    await run({ cluster, source, target, skep });
  } finally {
    await cluster.destroy();
  }
}

/** Creates the volume "data" on the source, so that its first task runs there. */
export async function createVolume({ source, skep }: BenchHosts): Promise<string> {
  await source.skep("volume", "create", "data");
  await skep("volume", "move", "data", await nodeIdOf(source));
  return join(source.host.stateDir, "d/volumes/data/_data");
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}
