import { deviceLocationOf } from "../../api/syntax/storage-path.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { objectNames, taskLabel } from "../services/task-labels.ts";
import { type OperationSession, warning } from "../session.ts";
import { findPaths } from "../stacks/find-paths.ts";

/** Before a drain, warns about tasks that write to the node's local disk through bind mounts. */
export async function warnOfLocalData(
  session: OperationSession,
  nodeId: string,
  name: string,
): Promise<void> {
  const filters = encodeFilters({ node: [nodeId], "desired-state": ["running"] });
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
    session.emit(
      warning(
        `${taskLabel(task, services)} writes to ${path} on ${name}, and a drain does not move that data; a task on another node would start without it`,
      ),
    );
  }
}
