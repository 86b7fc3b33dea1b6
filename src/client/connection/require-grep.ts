import type { IncomingHttpHeaders } from "node:http";
import { searchedHeader } from "../../api/syntax/log-pattern.ts";
import { ClusterError } from "../../base/errors.ts";

/** Throws UNIMPLEMENTED if the daemon has ignored `grep` and is about to send all lines, or has ignored their context. */
export function requireGrepSupport(
  { grep, before, after }: { readonly [name in "grep" | "before" | "after"]?: unknown },
  response: { readonly headers: IncomingHttpHeaders; destroy(): void },
): void {
  const searched = response.headers[searchedHeader];
  const hasContext = Number(before) > 0 || Number(after) > 0;
  if (!grep || (hasContext ? searched === "context" : searched)) return;
  response.destroy();
  const why = searched
    ? "this daemon is too old to show the lines around a match"
    : "this daemon is not Skep's, and cannot search logs";
  throw new ClusterError("UNIMPLEMENTED", `${why}; pipe the log through grep`);
}
