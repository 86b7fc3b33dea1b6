import type { ContainerData } from "./backend/containers.ts";
import { badRequest, notFound } from "./http/http-error.ts";
import type { RestContext } from "./http/request.ts";

export const taskIdLabel = "com.docker.swarm.task.id";

/** "" for a standalone container, whatever its labels say. */
export function taskIdOf({ isTask, labels }: ContainerData): string {
  return (isTask && labels[taskIdLabel]) || "";
}

/**
 * Finds a container of this node by ID, name or unique ID prefix. Throws status 404, or 400 when the prefix is
 * ambiguous.
 */
export async function findContainer(
  { backend }: Pick<RestContext, "backend">,
  ref: string,
): Promise<ContainerData> {
  return pickContainer(await backend.node.containers.list(), ref);
}

/** Like `findContainer`, but searches a given list. */
export function pickContainer(containers: readonly ContainerData[], ref: string): ContainerData {
  const name = ref.startsWith("/") ? ref.slice(1) : ref;
  const isShortId = /^[0-9a-f]{12}$/.test(ref);
  const exact =
    containers.find(({ id }) => id === ref) ??
    containers.find((container) => container.name === name) ??
    // Programs look up their own container by hostname, and a task may have inherited its hostname from an earlier
    // task.
    containers.find((container) => isShortId && isRunningTaskWithHostname(container, ref));
  if (exact !== undefined) return exact;
  const prefixed = containers.filter(({ id }) => ref !== "" && id.startsWith(ref));
  const [only] = prefixed;
  if (only === undefined) throw notFound(`No such container: ${ref}`);
  if (prefixed.length > 1) {
    throw badRequest(`multiple IDs found with provided prefix: ${ref}`);
  }
  return only;
}

function isRunningTaskWithHostname(
  { hostname, state, labels }: ContainerData,
  ref: string,
): boolean {
  return hostname === ref && state === "running" && taskIdLabel in labels;
}
