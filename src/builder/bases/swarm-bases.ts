import {
  ClusterError,
  errorMessage,
  failedPrecondition,
  isClusterError,
} from "../../base/errors.ts";
import type { ResolveTagResponse } from "../../gen/skep/ResolveTagResponse.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { originOf } from "../../image/peers/tag-origin.ts";
import type { Manager } from "../../manager/manager.ts";
import { imageKey } from "../../model/images/image-key.ts";
import { Holdings } from "../../platform/manager/images/holdings.ts";
import { resolveTag } from "../../platform/manager/images/resolve-tag.ts";
import type { NodeWorker } from "../../platform/worker/node-platform.ts";
import { type FindInSwarm, mustPull } from "./base-images.ts";

/** This node in its swarm. */
export interface Member {
  manager(): Manager | undefined;
  worker(): NodeWorker | undefined;
}

/** Stands for a name that was made in the swarm, but has no single digest. */
const several = Symbol("several");

/**
 * Finds base images that were made in the swarm. Managers fetch them from other nodes, which workers may not. A manager
 * never takes the tag of a worker without trust, not even if it has a copy of it for a task. A build that a manager
 * has sent here follows the rules of managers.
 */
export function swarmBases(
  member: () => Member | undefined,
  images: ImageStore,
  isSent = false,
): FindInSwarm {
  return async (name, wantsNewest, signal) => {
    const node = member();
    if (node === undefined) return undefined;
    const key = imageKey(name);
    const local = images.find(name);
    const tagged = images.storedImages().find(({ tags }) => tags.includes(key.tag));
    // As for tasks, only a tag that was copied from another node can be outdated.
    const isCopy =
      key.digest === "" && tagged !== undefined && originOf(tagged, key.tag).kind === "copied";
    if (local !== undefined && !isCopy && !wantsNewest) return undefined;
    const [worker, manager] = [node.worker(), node.manager()];
    const isBase = manager !== undefined || isSent;
    const made = await askLeader(worker, name, isBase).catch((error: unknown) => {
      if (local === undefined || wantsNewest) throw error;
      const view = manager?.store.view();
      // Without a leader, a manager's own state says whose tag it has copied.
      const known = view && resolveTag({ view, holdings: new Holdings(), nowMs: 0 }, name, true);
      return known?.digest === "" ? known : undefined;
    });
    if (worker?.platform === undefined || made === undefined) return undefined;
    if (made !== several) {
      if (isBase && made.conflict) throw failedPrecondition(made.conflict);
      if (isBase && isCopy && made.digest === "") return mustPull;
      if (made.digest === "" || made.isPushed) return undefined;
    }
    const digest = made === several ? "" : made.digest;
    const pinned = key.digest === "" && digest !== "" ? `${name}@${digest}` : name;
    const present = images.find(pinned);
    if (present !== undefined) return present.id;
    if (isBase) return (await worker.platform.sharing.tasks.obtain(pinned, "", signal)).id;
    throw failedPrecondition(
      `image ${name} was made on another node of this swarm, and a worker gets only the images of its tasks; build on that node or on a manager, or copy the image with "docker save" and "docker load"`,
    );
  };
}

/** Undefined when the leader's version shares no images. */
async function askLeader(
  worker: NodeWorker | undefined,
  reference: string,
  isBase: boolean,
): Promise<ResolveTagResponse | typeof several | undefined> {
  try {
    if (worker === undefined)
      throw new ClusterError("UNAVAILABLE", "this node is locked or still starting");
    return await worker.platform?.sharing.catalog.resolveTag({ reference, isBase });
  } catch (cause) {
    if (isClusterError(cause, "UNIMPLEMENTED")) return undefined;
    if (isClusterError(cause, "FAILED_PRECONDITION")) return several;
    throw new ClusterError(
      "UNAVAILABLE",
      `cannot ask the leader whether image ${reference} was made in this swarm (${errorMessage(cause)}); try again, or run "docker pull ${reference}" and build without --pull`,
      { cause },
    );
  }
}
