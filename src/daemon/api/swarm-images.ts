import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import {
  ClusterImageInventory,
  inventoryNameOf,
} from "../../platform/images/manager/image-inventory.ts";
import { resolveTag } from "../../platform/images/manager/resolve-tag.ts";
import { savedImagesOf } from "../../platform/images/manager/saved/saved-images.ts";
import type { SwarmBuiltImage, SwarmImages } from "../../rest/backend/swarm-images.ts";
import type { NodeRunner } from "../cluster/node-runner.ts";

type Member = Pick<NodeRunner, "manager" | "worker">;

/** Asks the leader about images for the API. `member` returns undefined while this node is in no swarm. */
export function swarmImages(member: () => Member | undefined, clock: Clock): SwarmImages {
  return {
    resolve: (reference) => resolve(member(), reference, clock),
    has(reference) {
      const view = member()?.manager()?.store.view();
      if (view === undefined) return false;
      const name = inventoryNameOf(reference);
      const isSaved = savedImagesOf(view).some(
        (image) =>
          image.state !== "IMAGE_LOST" && (image.id === name || image.reference === reference),
      );
      return isSaved || new ClusterImageInventory().find(view.all("node"), name).length > 0;
    },
    /** Asks whether a service still needs this node's copy of an image that is about to be removed. */
    async release(id, isNamed = false) {
      const worker = member()?.worker();
      const image = worker?.platform?.sharing.heldImages().find((candidate) => candidate.id === id);
      if (worker?.platform === undefined || image === undefined) return { kind: "free" };
      if (!worker.hasSession) return { kind: "unknown" };
      try {
        const { neededBy } = await worker.platform.sharing.catalog.releaseImage({ image, isNamed });
        return neededBy === "" ? { kind: "free" } : { kind: "needed", service: neededBy };
      } catch {
        return { kind: "unknown" };
      }
    },
  };
}

async function resolve(
  member: Member | undefined,
  reference: string,
  clock: Clock,
): Promise<SwarmBuiltImage | undefined> {
  const manager = member?.manager();
  if (manager === undefined) return undefined;
  const worker = member?.worker();
  const resolveFromLocalStore = () =>
    resolveTag(
      {
        view: manager.store.view(),
        imageInventory: new ClusterImageInventory(),
        nowMs: clock.now(),
      },
      reference,
    );
  // A follower may not have applied the newest tag yet, so it asks the leader and uses its own store only as a
  // fallback.
  const { digest, architecture, isPushed, isUntrusted, conflict, registryConflict } =
    worker?.hasSession && worker.platform && !manager.isLeader()
      ? await worker.platform.sharing.catalog.resolveTag({ reference }).catch(resolveFromLocalStore)
      : resolveFromLocalStore();
  if (conflict) throw new ClusterError("ALREADY_EXISTS", conflict);
  if (digest === "") return undefined;
  const platforms = architecture === "" ? [] : [{ os: "linux", architecture }];
  // Managers know the digest, but not the manifest's media type or size.
  return {
    digest,
    mediaType: "application/octet-stream",
    sizeBytes: 0,
    platforms,
    isPushed,
    yieldsToRegistry: isPushed || isUntrusted === true,
    registryConflict: registryConflict ?? "",
  };
}
