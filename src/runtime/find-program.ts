import { constants } from "node:fs/promises";
import { join } from "node:path";
import { failedPrecondition } from "../base/errors.ts";
import { exists } from "../base/exists.ts";

const folders = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/** Finds the absolute path of a program on the host. Throws FAILED_PRECONDITION when it is not installed. */
export async function findProgram(name: string, packageName = name): Promise<string> {
  for (const folder of folders) {
    const path = join(folder, name);
    if (await exists(path, constants.X_OK)) return path;
  }
  throw failedPrecondition(`${name} is not installed; install the ${packageName} package`);
}
