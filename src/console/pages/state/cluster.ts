import type {
  ChangesJson,
  ClusterChangesJson,
  ConsoleDaemonJson,
  ConsoleProblemJson,
} from "../../../api/wire/console.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import type { TaskJson } from "../../../api/wire/task.ts";

/** The cluster's objects by ID. Objects and maps keep their identity until they change. */
export interface Cluster {
  /** Undefined until the cluster has been read once. */
  readonly daemon?: ConsoleDaemonJson | undefined;
  /** Why the state is not live, such as a lost connection. Unrelated to the problems of `skep status`. */
  readonly problem?: ConsoleProblemJson | undefined;
  readonly nodes: ReadonlyMap<string, NodeJson>;
  readonly services: ReadonlyMap<string, ServiceJson>;
  readonly tasks: ReadonlyMap<string, TaskJson>;
}

export const emptyCluster: Cluster = { nodes: new Map(), services: new Map(), tasks: new Map() };

/** Applies an incremental update from the server. */
export function applyChanges(cluster: Cluster, changes: ClusterChangesJson): Cluster {
  return {
    daemon: changes.daemon,
    problem: changes.problem,
    nodes: applyTo(cluster.nodes, changes.nodes),
    services: applyTo(cluster.services, changes.services),
    tasks: applyTo(cluster.tasks, changes.tasks),
  };
}

export function nodeName(node: NodeJson): string {
  return node.Description.Hostname || node.ID;
}

export function nodeRole({ ManagerStatus, Spec }: NodeJson): string {
  // A promoted node joins the managers only when it is up.
  if (Spec.Role === "manager" && ManagerStatus === undefined) return "promotion pending";
  return ManagerStatus?.Leader ? "leader" : (Spec.Role ?? "worker");
}

function applyTo<T extends { ID: string }>(
  objects: ReadonlyMap<string, T>,
  { changed, removed }: ChangesJson<T>,
): ReadonlyMap<string, T> {
  if (changed.length + removed.length === 0) return objects;
  const next = new Map(objects);
  for (const id of removed) next.delete(id);
  for (const object of changed) next.set(object.ID, object);
  return next;
}
