import { deviceLocationOf } from "../../api/syntax/storage-path.ts";
import type { FoundPathJson } from "../../api/wire/cluster-volume.ts";
import { objectNames, taskLabel } from "../../cli/output/tasks.ts";
import { filterQuery, type Session } from "../../cli/session.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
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
      const filters = filterQuery([], { path: paths.splice(0, pathsPerRequest) });
      const request = () => session.client.swarm.paths({ filters });
      for (const result of await withRetry(session, request)) found.set(result.Path, result);
    }
  } catch (error) {
    if (!hasStatus(error, 403, 404)) throw error;
  }
  return found;
}

/** Before a drain, warns about tasks that write to the node's local disk through bind mounts. */
export async function warnOfLocalData(
  session: Session,
  nodeId: string,
  name: string,
): Promise<void> {
  const filters = filterQuery([], { node: [nodeId], "desired-state": ["running"] });
  const tasks = await session.client.tasks.list({ filters });
  // Skip global tasks, which have no slot and are not rescheduled.
  const writes = tasks
    .filter(({ Slot }) => Slot)
    .flatMap((task) =>
      (task.Spec.ContainerSpec?.Mounts ?? []).flatMap(
        ({ Type, Source, ReadOnly, VolumeOptions }) => {
          const driver = VolumeOptions?.DriverConfig;
          const path = Type === "bind" ? Source : deviceLocationOf(driver?.Name, driver?.Options);
          return path && !ReadOnly ? { task, path } : [];
        },
      ),
    );
  const found = await findPaths(
    session,
    writes.map(({ path }) => path),
  );
  const local = writes.filter(({ path }) => found.get(path)?.LocalNodeIDs.includes(nodeId));
  if (local.length === 0) return;
  const { services } = await objectNames(session);
  for (const { task, path } of local) {
    session.warn(
      `${taskLabel(task, services)} writes to ${path} on ${name}, and a drain does not move that data; a task on another node would start without it`,
    );
  }
}
