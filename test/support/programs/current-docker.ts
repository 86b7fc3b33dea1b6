import { join } from "node:path";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { condaProgram } from "./conda-program.ts";

// Debian 12 has Docker's CLI 20, which sends other requests than today's.
export const currentDockerPackage = "docker-cli=29.5.2";

/** Runs a command of Docker's CLI with a daemon. */
export type DockerCli = (daemon: TestDaemon, ...args: string[]) => Promise<CommandResult>;

/** The reason for skipping a test when `currentDocker` gives nothing. */
export const withoutCurrentDocker =
  "skipped: Docker CLI 29 comes from conda-forge, and this machine has no micromamba to install it";

/** Docker CLI 29 from the cache. It is undefined if it is not there and micromamba is not installed. */
export async function currentDocker(): Promise<DockerCli | undefined> {
  const program = await condaProgram(currentDockerPackage, "docker");
  if (program === undefined) return undefined;
  return (daemon, ...args) =>
    tryCommand(program, ["-H", `unix://${daemon.socket}`, ...args], {
      timeoutMs: 180_000,
      env: { ...process.env, DOCKER_CONFIG: join(daemon.host.stateDir, "docker-config") },
    });
}
