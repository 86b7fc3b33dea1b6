import { readFileSync, statSync } from "node:fs";
import { decodeText } from "../../base/decode-text.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ReadPolicy } from "../../rest/access/gate.ts";
import { type Policy, parsePolicy } from "../../rest/access/rights.ts";

const fileBytesMax = 64 * 1024;

/** Reads the file at every call, so that a change applies to the next request. It logs each change and fault once. */
export function followAccessFile(path: string, log: Logger): ReadPolicy {
  let last: { bytes: Buffer; policy: Policy } | undefined;
  let lastProblem = "";
  return () => {
    try {
      const bytes = readBytes(path);
      if (last === undefined || !bytes.equals(last.bytes)) {
        last = { bytes, policy: parsePolicy(decodeText(bytes, path), path) };
        lastProblem = "";
        log.info({ path, users: last.policy.size }, "read the access file");
      }
      return last.policy;
    } catch (error) {
      const err = errorMessage(error);
      if (err !== lastProblem)
        log.error({ err }, "all users with roles are refused until the access file is corrected");
      [last, lastProblem] = [undefined, err];
      throw error;
    }
  };
}

function readBytes(path: string): Buffer {
  try {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > fileBytesMax)
      throw new Error("not a file of at most 64 KiB");
    if ((stats.mode & 0o002) !== 0)
      throw new Error("everybody may write to it; run chmod o-w on it");
    return readFileSync(path);
  } catch (error) {
    throw new ClusterError("INVALID_ARGUMENT", `cannot use ${path}: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}
