import type { Task } from "../gen/skep/Task.ts";
import { imageKey } from "../model/images/image-key.ts";
import type { NodeLoad } from "./node-info.ts";

/** In a larger cluster, looking at every node for each single task would cost too much. */
const nodesMax = 100;

/**
 * A node that is as good for the task as `chosen`, and already has its image. Returns `chosen` if that has the image
 * too, or no such node does. Only a digest counts, since a tag may mean another image on each node.
 */
export function preferImageHolder(
  task: Task,
  chosen: NodeLoad,
  candidates: readonly NodeLoad[],
  suits: (load: NodeLoad) => boolean,
): NodeLoad {
  if (candidates.length > nodesMax || task.spec?.placement?.preferences.length) return chosen;
  const { digest } = imageKey(task.spec?.container?.image ?? "");
  const hasImage = ({ node }: NodeLoad) =>
    node.description?.images?.images.some(
      ({ id, digests }) => id === digest || digests.includes(digest),
    );
  if (digest === "" || hasImage(chosen)) return chosen;
  const isEqual = (load: NodeLoad) =>
    load.taskCount === chosen.taskCount &&
    load.countOf(task.serviceId) === chosen.countOf(task.serviceId);
  return candidates.find((load) => isEqual(load) && hasImage(load) && suits(load)) ?? chosen;
}
