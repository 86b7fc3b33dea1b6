import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { tryCommand } from "../../src/base/command.ts";
import { noOwnDaemon } from "../support/cluster/ssh-hosts.ts";
import { binaries } from "../support/cluster/test-daemon.ts";
import type { MachineNetwork } from "../support/machines/machines.ts";

/** The limit for a command that works on the machines. */
export const slowMs = 900_000;

/** Runs a script beside the machines, and resolves with all its output. Rejects if it fails. */
export async function runOnLaptop(
  { laptopNamespace, laptopHome }: MachineNetwork,
  script: string,
  variables: object = {},
): Promise<string> {
  const PATH = [join(laptopHome, "bin"), dirname(binaries.skep), process.env["PATH"]].join(":");
  // Nothing would end a shared login in this namespace.
  const env = {
    SKEP_SSH_PERSIST: "0",
    ...variables,
    ...noOwnDaemon(laptopHome),
    PATH,
    HOME: laptopHome,
  };
  const args = [`--net=${laptopNamespace}`, "sh", "-ec", `exec 2>&1\n${script}`];
  const { exitCode, stdout } = await tryCommand("nsenter", args, {
    env,
    cwd: laptopHome,
    timeoutMs: slowMs,
  });
  if (process.env["SKEP_TEST_TRANSCRIPT"]) process.stdout.write(stdout);
  assert.equal(exitCode, 0, `${script}\n${stdout}`);
  return stdout;
}
