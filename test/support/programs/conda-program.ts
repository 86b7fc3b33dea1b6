import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { cachedFolder } from "./cache-folder.ts";

const installTimeoutMs = 600_000;

/**
 * The path of a self-contained program from a package of conda-forge, such as "restic=0.18.1". It is undefined if it
 * is not in the cache and micromamba is not installed.
 */
export async function condaProgram(wanted: string, program: string): Promise<string | undefined> {
  const install = async (folder: string): Promise<void> => {
    const { exitCode } = await tryCommand("sh", ["-c", "command -v micromamba"]);
    if (exitCode !== 0) throw new NoMicromamba();
    const prefix = join(folder, "prefix");
    const args = ["create", "--yes", "--quiet", "-p", prefix, "-c", "conda-forge", wanted];
    await runCommand("micromamba", args, { timeoutMs: installTimeoutMs });
    copyFileSync(join(prefix, "bin", program), join(folder, program));
    rmSync(prefix, { recursive: true });
  };
  try {
    return join(await cachedFolder(wanted.replace(/=.*/, ""), [wanted], install), program);
  } catch (error) {
    if (error instanceof NoMicromamba) return undefined;
    throw error;
  }
}

class NoMicromamba extends Error {}
