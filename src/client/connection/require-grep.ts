import type { IncomingHttpHeaders } from "node:http";
import { searchedHeader } from "../../api/syntax/log-pattern.ts";
import { ClusterError } from "../../base/errors.ts";

/** Throws UNIMPLEMENTED if the daemon has ignored `grep`, and is about to send all lines. */
export function requireGrepSupport(
  grep: string | null | undefined,
  response: { readonly headers: IncomingHttpHeaders; destroy(): void },
): void {
  if (!grep || response.headers[searchedHeader]) return;
  response.destroy();
  throw new ClusterError(
    "UNIMPLEMENTED",
    "this daemon is not Skep's, and cannot search logs; pipe the log through grep",
  );
}
