import type { FoundPathJson } from "../../api/wire/cluster-volume.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import type { FoundPaths } from "../../project/folders/host-paths.ts";
import { withRetry } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";

/** Limits the length of a request's URL. */
const pathsPerRequest = 32;

/** Asks which nodes have these host paths. Empty if the user is not an admin, or the daemon is dockerd. */
export async function findPaths(
  session: OperationSession,
  candidates: readonly string[],
): Promise<FoundPaths> {
  // Skip templated paths, which are expanded per task.
  const paths = [...new Set(candidates)].filter(
    (path) => path.startsWith("/") && !path.includes("{{"),
  );
  const found = new Map<string, FoundPathJson>();
  try {
    while (paths.length > 0) {
      const filters = encodeFilters({ path: paths.splice(0, pathsPerRequest) });
      const request = () => session.client.swarm.paths({ filters });
      for (const result of await withRetry(session, request)) found.set(result.Path, result);
    }
  } catch (error) {
    if (!hasStatus(error, 403, 404)) throw error;
  }
  return found;
}
