import { writeFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { ClusterError, errorMessage } from "../errors.ts";
import { spawn } from "../spawn.ts";
import { mount, mountFlags } from "./linux.ts";

const helperTimeoutMs = 60_000;

export interface PinnedNamespace {
  readonly type: "user" | "net";
  /** The file at which the namespace is mounted, so that it lasts without a process. */
  readonly path: string;
  /** Path of the user namespace that owns the new one; the host's when absent. */
  readonly owner?: string;
  /** Contents for files in /proc/PID of a process in the namespace, such as "uid_map". */
  readonly procFiles?: Readonly<Record<string, string>>;
}

/**
 * Creates a namespace by a helper process, because a process with threads can neither create nor enter a user
 * namespace. Throws FAILED_PRECONDITION when the kernel refuses.
 */
export async function createPinnedNamespace({
  type,
  path,
  owner,
  procFiles = {},
}: PinnedNamespace): Promise<void> {
  // The helper prints a line once it is in the namespace, and exits when its stdin closes.
  const args = [`--${type}`, "sh", "-c", "echo; read line"];
  const options = { timeout: helperTimeoutMs, cwd: "/" };
  const helper =
    owner === undefined
      ? spawn("unshare", args, options)
      : spawn("nsenter", [`--user=${owner}`, "unshare", ...args], options);
  try {
    await new Promise((resolve, reject) => {
      helper.on("error", reject);
      helper.stdout.once("data", resolve);
      text(helper.stderr).then((reason) => reject(new Error(reason.trim())), reject);
    });
    for (const [name, content] of Object.entries(procFiles)) {
      await writeFile(`/proc/${helper.pid}/${name}`, content);
    }
    await writeFile(path, "", { mode: 0o600 });
    mount(`/proc/${helper.pid}/ns/${type}`, path, "none", mountFlags.bind, "");
  } catch (cause) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `cannot create a ${type} namespace: ${errorMessage(cause)}`,
      { cause },
    );
  } finally {
    helper.stdin.destroy();
  }
}
