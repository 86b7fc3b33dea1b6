import { stat } from "node:fs/promises";
import { geteuid } from "node:process";
import { failedPrecondition } from "../../base/errors.ts";
import { replaceNode } from "./replace-node.ts";

/** Throws FAILED_PRECONDITION when other users of the host may read or change the file. */
export async function checkPrivate(path: string): Promise<void> {
  const { mode: fullMode, uid } = await stat(path);
  if (uid !== geteuid?.()) {
    throw failedPrecondition(
      `${path} holds a secret, but user ${uid} owns it; if nobody else has used this host, run "chown 0:0 ${path} && chmod 600 ${path}" and start the daemon again, else ${replaceNode}`,
    );
  }
  const mode = fullMode & 0o777;
  if ((mode & 0o077) === 0) return;
  throw failedPrecondition(
    `${path} holds a secret, but its mode ${mode.toString(8).padStart(4, "0")} lets other users access it; if nobody else has used this host, run "chmod 600 ${path}" and start the daemon again, else ${replaceNode}`,
  );
}
