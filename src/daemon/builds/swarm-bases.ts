import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import type { FindInSwarm } from "../../image/build/base-images.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { originOf } from "../../image/peers/tag-origin.ts";
import { imageKey } from "../../model/images/image-key.ts";
import type { Worker } from "../../worker/worker.ts";
import type { NodeRunner } from "../cluster/node-runner.ts";

/** Finds base images that were made in the swarm. Managers fetch them from other nodes, which workers may not. */
export function swarmBases(
  member: () => Pick<NodeRunner, "manager" | "worker"> | undefined,
  images: ImageStore,
): FindInSwarm {
  return async (name, pull, signal) => {
    const node = member();
    if (node === undefined) return undefined;
    const key = imageKey(name);
    const local = images.find(name);
    const tagged = images.storedImages().find(({ tags }) => tags.includes(key.tag));
    // As for tasks, only a tag that was copied from another node can be outdated.
    const isCopy =
      key.digest === "" && tagged !== undefined && originOf(tagged, key.tag).kind === "copied";
    if (local !== undefined && !isCopy && !pull) return undefined;
    const worker = node.worker();
    const digest = await askLeader(worker, name).catch((error: unknown) => {
      if (local === undefined || pull) throw error;
    });
    if (worker === undefined || digest === undefined) return undefined;
    const pinned = key.digest === "" && digest !== "" ? `${name}@${digest}` : name;
    const present = images.find(pinned);
    if (present !== undefined) return present.id;
    if (node.manager() !== undefined)
      return (await worker.sharing.tasks.obtain(pinned, "", signal)).id;
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `image ${name} was made on another node of this swarm, and a worker gets only the images of its tasks; build on that node or on a manager, or copy the image with "docker save" and "docker load"`,
    );
  };
}

/** The digest of a name in the swarm; "" when it has no single one; undefined when it belongs to a registry. */
async function askLeader(
  worker: Worker | undefined,
  reference: string,
): Promise<string | undefined> {
  try {
    if (worker === undefined)
      throw new ClusterError("UNAVAILABLE", "this node is locked or still starting");
    const made = await worker.sharing.catalog.resolveTag({ reference });
    return made.digest === "" || made.isPushed ? undefined : made.digest;
  } catch (cause) {
    if (isClusterError(cause, "UNIMPLEMENTED")) return undefined;
    if (isClusterError(cause, "FAILED_PRECONDITION")) return "";
    throw new ClusterError(
      "UNAVAILABLE",
      `cannot ask the leader whether image ${reference} was made in this swarm (${errorMessage(cause)}); try again, or run "docker pull ${reference}" and build without --pull`,
      { cause },
    );
  }
}
