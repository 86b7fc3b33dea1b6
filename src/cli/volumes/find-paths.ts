import { deviceLocationOf } from "../../api/syntax/storage-path.ts";
import type { FoundPathJson } from "../../api/wire/cluster-volume.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import type { FoundPaths } from "../../project/folders/host-paths.ts";
import { objectNames, taskLabel } from "../output/tasks.ts";
import { patiently } from "../patiently.ts";
import { filterQuery, type Session } from "../session.ts";
import { hasUnkeptData } from "./older-versions/unkept-data.ts";

/** So many paths go into the address of one request. */
const pathsPerRequest = 32;

/** Asks which nodes have these paths. The result is empty without `admin`, and with a manager that lacks the route. */
export async function findPaths(session: Session, given: readonly string[]): Promise<FoundPaths> {
  const paths = [...new Set(given)].filter((path) => path.startsWith("/") && !path.includes("{{"));
  const found = new Map<string, FoundPathJson>();
  try {
    while (paths.length > 0) {
      const filters = filterQuery([], { path: paths.splice(0, pathsPerRequest) });
      const ask = () => session.client.swarm.paths({ filters });
      for (const answer of await patiently(session, ask)) found.set(answer.Path, answer);
    }
  } catch (error) {
    if (!hasStatus(error, 403, 404, 501)) throw error;
  }
  return found;
}

/**
 * Before a drain: warns of the tasks that write to the node's own disk through bind mounts. Data that an upgrade would
 * save is a warning too, or with `mayRefuse` an error.
 */
export async function warnOfLocalData(
  session: Session,
  nodeId: string,
  name: string,
  { mayRefuse } = { mayRefuse: false },
): Promise<void> {
  const filters = filterQuery([], { node: [nodeId], "desired-state": ["running"] });
  const tasks = await session.client.tasks.list({ filters });
  // The task of a global service has no slot, and goes to no other node.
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
  const unkept = tasks.filter(hasUnkeptData);
  if (local.length + unkept.length === 0) return;
  const { services } = await objectNames(session);
  if (unkept.length > 0) {
    const whose = unkept.map((task) => taskLabel(task, services)).join(", ");
    const loss = `a drain of ${name} loses the data in the unmounted VOLUMEs of ${whose}`;
    const ways = `first upgrade the managers and ${name}, which needs no drain; or give it up with \`skep node update --availability drain ${name}\``;
    if (mayRefuse) throw new Error(`${loss}: ${ways}`);
    session.warn(loss);
  }
  for (const { task, path } of local) {
    session.warn(
      `${taskLabel(task, services)} writes to ${path} on ${name}, and a drain does not move that data; a task on another node would start without it`,
    );
  }
}
