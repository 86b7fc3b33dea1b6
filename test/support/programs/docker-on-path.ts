import { spawnSync } from "node:child_process";
import { delimiter, dirname } from "node:path";
import { condaProgram } from "./conda-program.ts";

// Debian 12 has Docker's CLI 20. It lacks some commands and flags of later versions, and words many messages differently.

const major = dockerMajor();

/** Whether the command `docker` is there. */
export const hasDocker = major > 0;

/** For the title of a test that is skipped without `hasDocker`. */
export const dockerNote = hasDocker ? "" : " (skipped: no docker binary on this machine)";

/** Whether the command `docker` has version 28 or later. */
export const hasNewDocker = major >= 28;

/** For the title of a test that is skipped without `hasNewDocker`. */
export const newDockerNote = hasNewDocker ? "" : " (skipped: it needs Docker CLI 28 or later)";

/** Without `hasNewDocker`, gives the processes that start from now on Docker CLI 28, if it can be had from conda-forge. */
export async function provideNewDocker(): Promise<void> {
  const program = hasNewDocker ? undefined : await condaProgram("docker-cli=28.3.1", "docker");
  if (program !== undefined)
    process.env["PATH"] = dirname(program) + delimiter + process.env["PATH"];
}

function dockerMajor(): number {
  const { stdout } = spawnSync("docker", ["--version"], { encoding: "utf8" });
  // The build of conda-forge does not know its version.
  if (stdout?.includes("unknown-version")) return 28;
  return Number(/version (\d+)/.exec(stdout ?? "")?.[1] ?? 0);
}
