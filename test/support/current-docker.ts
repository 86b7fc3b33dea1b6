import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, runCommand, tryCommand } from "../../src/base/command.ts";
import { cachedFolder } from "./cache-folder.ts";
import type { TestDaemon } from "./test-daemon.ts";

// Debian 12 has Docker's CLI 20, which sends other requests than today's.
const wanted = "docker-cli=29.5.2";
const installTimeoutMs = 600_000;

/** Runs a command of Docker's CLI with a daemon. */
export type DockerCli = (daemon: TestDaemon, ...args: string[]) => Promise<CommandResult>;

/** The reason for skipping a test when `currentDocker` gives nothing. */
export const withoutCurrentDocker =
  "skipped: Docker CLI 29 comes from conda-forge, and this machine has no micromamba to install it";

/** Docker CLI 29 from the cache. It is undefined if it is not there and micromamba is not installed. */
export async function currentDocker(): Promise<DockerCli | undefined> {
  const folder = await cachedFolder("docker-cli", [wanted], install).catch((error: unknown) => {
    if (error instanceof NoMicromamba) return undefined;
    throw error;
  });
  if (folder === undefined) return undefined;
  return (daemon, ...args) =>
    tryCommand(join(folder, "docker"), ["-H", `unix://${daemon.socket}`, ...args], {
      timeoutMs: 180_000,
      env: { ...process.env, DOCKER_CONFIG: join(daemon.host.stateDir, "docker-config") },
    });
}

class NoMicromamba extends Error {}

async function install(folder: string): Promise<void> {
  const { exitCode } = await tryCommand("sh", ["-c", "command -v micromamba"]);
  if (exitCode !== 0) throw new NoMicromamba();
  const prefix = join(folder, "prefix");
  const args = ["create", "--yes", "--quiet", "-p", prefix, "-c", "conda-forge", wanted];
  await runCommand("micromamba", args, { timeoutMs: installTimeoutMs });
  copyFileSync(join(prefix, "bin/docker"), join(folder, "docker"));
  rmSync(prefix, { recursive: true });
}
