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
import { ClusterImageInventory } from "../../platform/images/manager/image-inventory.ts";
import { resolveTag } from "../../platform/images/manager/resolve-tag.ts";
import type { NodeWorker } from "../../platform/wiring/worker/node-platform.ts";
import { type FindInSwarm, mustPull } from "./base-images.ts";

/** This node in its swarm. */
export interface Member {
  manager(): Manager | undefined;
  worker(): NodeWorker | undefined;
}

/** The leader's result for a name that exists in the swarm but has no single digest. */
const ambiguous = Symbol("several");

/**
 * Finds base images that were built or tagged in the swarm. Managers fetch them from other nodes; workers may not. A
 * manager never uses an untrusted worker's tag, even if it has copied that image for a task. `isDelegated` marks a
 * build that a manager forwarded to this node, which follows the rules for managers.
 */
export function swarmBases(
  member: () => Member | undefined,
  images: ImageStore,
  isDelegated = false,
): FindInSwarm {
  return async (name, wantsNewest, signal) => {
    const node = member();
    if (node === undefined) return undefined;
    const key = imageKey(name);
    const local = images.find(name);
    const tagged = images.storedImages().find(({ tags }) => tags.includes(key.tag));
    // A local tag can be outdated only if it was copied from another node. Tasks use the same rule.
    const isCopy =
      key.digest === "" && tagged !== undefined && originOf(tagged, key.tag).kind === "copied";
    if (local !== undefined && !isCopy && !wantsNewest) return undefined;
    const [worker, manager] = [node.worker(), node.manager()];
    const usesManagerRules = manager !== undefined || isDelegated;
    const resolved = await askLeader(worker, name, usesManagerRules).catch((error: unknown) => {
      if (local === undefined || wantsNewest) throw error;
      return manager && resolveWithoutLeader(manager, name);
    });
    // `platform` holds the worker's platform features, such as image sharing. It is not an OS and architecture.
    if (worker?.platform === undefined || resolved === undefined) return undefined;
    if (resolved !== ambiguous) {
      if (usesManagerRules && resolved.conflict) throw failedPrecondition(resolved.conflict);
      const isSwarmImage = resolved.digest !== "";
      if (usesManagerRules && isCopy && !isSwarmImage) return mustPull;
      if (!isSwarmImage || resolved.isPushed) return undefined;
    }
    const digest = resolved === ambiguous ? "" : resolved.digest;
    const pinned = key.digest === "" && digest !== "" ? `${name}@${digest}` : name;
    const present = images.find(pinned);
    if (present !== undefined) return present.id;
    const noRegistryAuth = "";
    if (usesManagerRules)
      return (await worker.platform.sharing.tasks.obtain(pinned, noRegistryAuth, signal)).id;
    throw failedPrecondition(
      `image ${name} was made on another node of this swarm, and a worker gets only the images of its tasks; build on that node or on a manager, or copy the image with "docker save" and "docker load"`,
    );
  };
}

/**
 * Checks in a manager's local store whether a copied tag is trusted. Returns only a negative result, which has no
 * digest. Undefined means that the local copy may be used.
 */
function resolveWithoutLeader(manager: Manager, name: string): ResolveTagResponse | undefined {
  const state = {
    view: manager.store.view(),
    imageInventory: new ClusterImageInventory(),
    nowMs: 0,
  };
  const isBase = true;
  const known = resolveTag(state, name, isBase);
  return known.digest === "" ? known : undefined;
}

/** Resolves a tag at the leader. Returns undefined on a node without image sharing. */
async function askLeader(
  worker: NodeWorker | undefined,
  reference: string,
  isBase: boolean,
): Promise<ResolveTagResponse | typeof ambiguous | undefined> {
  try {
    if (worker === undefined)
      throw new ClusterError("UNAVAILABLE", "this node is locked or still starting");
    return await worker.platform?.sharing.catalog.resolveTag({ reference, isBase });
  } catch (cause) {
    if (isClusterError(cause, "FAILED_PRECONDITION")) return ambiguous;
    throw new ClusterError(
      "UNAVAILABLE",
      `cannot ask the leader whether image ${reference} was made in this swarm (${errorMessage(cause)}); try again, or run "docker pull ${reference}" and build without --pull`,
      { cause },
    );
  }
}
