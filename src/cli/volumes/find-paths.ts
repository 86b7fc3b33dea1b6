import type { FoundPathJson } from "../../api/wire/cluster-volume.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import type { FoundPaths } from "../../project/folders/host-paths.ts";
import { objectNames, taskLabel } from "../output/tasks.ts";
import { patiently } from "../patiently.ts";
import { filterQuery, type Session } from "../session.ts";

/** So many paths go into the address of one request. */
const pathsPerRequest = 32;

/** Asks which nodes have these paths. The result is empty without `admin`, and with a manager before version 0.4.0. */
export async function findPaths(session: Session, given: readonly string[]): Promise<FoundPaths> {
  const paths = [...new Set(given)].filter((path) => path.startsWith("/") && !path.includes("{{"));
  const found = new Map<string, FoundPathJson>();
  try {
    while (paths.length > 0) {
      const filters = filterQuery([], { path: paths.splice(0, pathsPerRequest) });
      const ask = () => session.client.swarm.paths({ filters });
      for (const one of await patiently(session, ask)) found.set(one.Path, one);
    }
  } catch (error) {
    if (!hasStatus(error, 403, 404, 501)) throw error;
  }
  return found;
}

/** Before a drain: warns of the tasks that write to the node's own disk through bind mounts. */
export async function warnOfLocalData(
  session: Session,
  nodeId: string,
  name: string,
): Promise<void> {
  const filters = filterQuery([], { node: [nodeId], "desired-state": ["running"] });
  const tasks = await session.client.tasks.list({ filters });
  // The task of a global service has no slot, and goes to no other node.
  const writes = tasks
    .filter(({ Slot }) => Slot)
    .flatMap((task) =>
      (task.Spec.ContainerSpec?.Mounts ?? []).flatMap(({ Type, Source = "", ReadOnly }) =>
        Type === "bind" && !ReadOnly ? { task, path: Source } : [],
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
      `${taskLabel(task, services)} writes to ${path} on ${name}, and that data does not follow it to another node`,
    );
  }
}
