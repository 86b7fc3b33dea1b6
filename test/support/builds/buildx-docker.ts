import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { condaProgram } from "../programs/conda-program.ts";
import { currentDockerPackage } from "../programs/current-docker.ts";

const buildxVersion = "0.34.1";
/** Compose 2.26, as in Debian 13, has a client of BuildKit built in. Compose 5 runs buildx. */
export const composePackages = { 2: "docker-compose=2.26.1", 5: "docker-compose=5.5.1" };

/** Runs a shell script in a folder. Its `docker` talks to the daemon, and no variable tells it how to build. */
export type DockerShell = (
  daemon: TestDaemon,
  cwd: string,
  script: string,
) => Promise<CommandResult>;

/** The reason for skipping a test when `buildxDocker` gives nothing. */
export const withoutBuildx =
  "skipped: buildx and Compose come from conda-forge, and this machine has no micromamba to install them";

/** Docker CLI 29 with the plugins buildx and compose. It is undefined if they are not in the cache and cannot be installed. */
export async function buildxDocker(compose: 2 | 5): Promise<DockerShell | undefined> {
  const environmentOf = await buildxEnvironment(compose);
  if (environmentOf === undefined) return undefined;
  return (daemon, cwd, script) =>
    tryCommand("sh", ["-c", script], { cwd, env: environmentOf(daemon), timeoutMs: 150_000 });
}

/** Gives the environment of the shell of `buildxDocker`. */
export async function buildxEnvironment(
  compose: 2 | 5,
): Promise<((daemon: TestDaemon) => NodeJS.ProcessEnv) | undefined> {
  const cli = await condaProgram(currentDockerPackage, "docker");
  const buildx = await condaProgram(`docker-buildx=${buildxVersion}`, "docker-buildx");
  const composer = await condaProgram(composePackages[compose], "docker-compose");
  if (cli === undefined || buildx === undefined || composer === undefined) return undefined;
  return (daemon) => {
    const home = join(daemon.host.stateDir, `docker-with-compose-${compose}`);
    if (!existsSync(home)) {
      mkdirSync(join(home, "cli-plugins"), { recursive: true });
      writeFileSync(join(home, "cli-plugins/docker-buildx"), withVersion(buildx), { mode: 0o755 });
      symlinkSync(composer, join(home, "cli-plugins/docker-compose"));
    }
    return {
      PATH: `${dirname(cli)}:${process.env["PATH"]}`,
      HOME: home,
      DOCKER_CONFIG: home,
      DOCKER_HOST: `unix://${daemon.socket}`,
    };
  };
}

// The program of conda-forge calls itself v0.0.0, which Compose 5 takes for too old.
function withVersion(buildx: string): string {
  return `#!/bin/sh
[ "$1" = docker-cli-plugin-metadata ] || exec '${buildx}' "$@"
'${buildx}' "$@" | sed 's/v0.0.0+unknown/v${buildxVersion}/'
`;
}
