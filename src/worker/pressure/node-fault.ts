import { errnoCode, errorMessage, isClusterError, isShortage } from "../../base/errors.ts";
import type { Shortage } from "../../gen/skep/Shortage.ts";

/** When a call of the daemon itself fails with one of these, no spec is to blame. */
const hostErrors = ["ENOSPC", "EDQUOT", "EMFILE", "ENFILE", "ENOMEM", "EROFS", "EIO"];

/**
 * Pure: the text for an error that is this node's fault, beginning with the cause; undefined for other errors. What a
 * program such as runc says counts only on a node under pressure, because a container's own limits give the same words.
 */
export function explainNodeFault(
  error: unknown,
  shortages: readonly Shortage[],
): string | undefined {
  const codes = errnosOf(error);
  const usedUp = shortages.find(({ isUsedUp }) => isUsedUp);
  // Node's recursive mkdir reports a full disk as ENOENT.
  const isObscure =
    !isClusterError(error) ||
    isClusterError(error, "INTERNAL", "DEADLINE_EXCEEDED") ||
    codes.includes("ENOENT");
  const isFault =
    codes.some((code) => hostErrors.includes(code)) ||
    (shortages.length > 0 && isShortage(error)) ||
    (usedUp !== undefined && isObscure);
  if (!isFault) return undefined;
  const causes = usedUp === undefined ? shortages : shortages.filter(({ isUsedUp }) => isUsedUp);
  return [...new Set([...causes.map(({ message }) => message), errorMessage(error)])].join("; ");
}

function errnosOf(error: unknown): string[] {
  return error instanceof Error ? [errnoCode(error) ?? "", ...errnosOf(error.cause)] : [];
}
