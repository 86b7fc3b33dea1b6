import type { Clock } from "../../../base/clock.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { LocateImageRequest } from "../../../gen/skep/LocateImageRequest.ts";
import type { LocateImageResponse } from "../../../gen/skep/LocateImageResponse.ts";
import { isBuildNode } from "../../../model/build-nodes.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { archiveImageOf, archiveImagesOfTask } from "../../../model/project-files.ts";
import { imagesOfRelease, stackOfSpec } from "../../../model/releases.ts";
import { taskStateOrder } from "../../../model/task-state.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { FetchTable } from "./fetch-table.ts";
import {
  architectureOf,
  ClusterImageInventory,
  canServe,
  imageNamesOf,
  inventoryNameOf,
} from "./image-inventory.ts";
import type { Prefetch } from "./prefetch/plan-prefetches.ts";
import { pulledDigestFor } from "./pulled-images.ts";
import { copiedImages, desiredImageCopies } from "./second-copies.ts";
import { tagClaims } from "./tag-claims.ts";

/** How long a node has to delete an image after getting permission. After that, its copy counts as available again. */
const deletionGraceMs = 60_000;
const holdersNamedMax = 3;

/** Tells nodes where to fetch images and which they may delete, based on the inventories that all nodes report. */
export class ImageCatalog {
  readonly #clock: Clock;
  readonly #authorizeRead: typeof authorizeImageRead;
  readonly #imageInventory = new ClusterImageInventory();
  readonly #fetches = new FetchTable();
  /** The deadline of each permitted deletion, by "node id/image id". */
  readonly #pendingDeletions = new Map<string, number>();

  constructor(clock: Clock, check = authorizeImageRead) {
    this.#authorizeRead = check;
    this.#clock = clock;
  }

  /** Resolves a task's image to a digest, and picks the nodes to fetch it from. Throws the error of `authorizeImageRead`. */
  locate(view: StoreView, nodeId: string, request: LocateImageRequest): LocateImageResponse {
    this.#authorizeRead(view, nodeId, request.reference);
    const key = imageKey(request.reference);
    const architecture = architectureOf(view.get("node", nodeId));
    const find = (name: string) => this.#imageInventory.find(view.all("node"), name);
    const context = { view, imageInventory: this.#imageInventory, nowMs: this.#clock.now() };
    // A claim is a node's report that it has created the tag. Prefer the newest one for this node's architecture.
    const claims = tagClaims(context, key.tag);
    const claim = claims.find(({ node }) => architectureOf(node) === architecture) ?? claims[0];
    // Stays "" for a tag that only a registry can resolve.
    const digest = key.digest || request.digest || (claim?.digest ?? "");
    const isPinned = key.digest !== "";
    const matches = find(digest || key.tag).filter(({ node, image }) => {
      if (node.id === nodeId) return false;
      // A multi-arch index digest refers to a different image on each architecture.
      if (image.id !== digest && architectureOf(node) !== architecture) return false;
      return isPinned || imageNamesOf(image).includes(key.tag);
    });
    // An inquiry only asks who has the image, and starts no fetch.
    const startsFetch = digest !== "" && !request.isInquiry;
    const holders = startsFetch ? matches.filter(({ node }) => canServe(node)) : [];
    const sources = this.#fetches.assign(view, { ...request, nodeId, digest, holders });
    const pulledDigest = digest === "" && pulledDigestFor(context, nodeId, key.tag);
    return {
      digest,
      ...(pulledDigest && { pulledDigest }),
      sources: sources.map(({ id, description }) => ({
        nodeId: id,
        address: description?.images?.address ?? "",
      })),
      holders: matches.slice(0, holdersNamedMax).map(({ node }) => hostnameOf(node)),
      // An image that no registry has is addressed by its id.
      isClusterOnly: matches.some(({ image }) => image.id === digest),
      tag: claim !== undefined && imageNamesOf(claim.image).includes(digest) ? claim.tag : null,
      isUntrusted: !isPinned && request.digest === "" && claim?.isTrusted === false,
    };
  }

  abandon(nodeId: string, digest: string): void {
    this.#fetches.remove(digest, nodeId);
  }

  /**
   * Decides whether a node may delete its copy of an image. Returns the name of a service or stack that needs the copy,
   * now or for a rollback. Redundant second copies are protected too, unless the user named the image explicitly
   * (`isNamed`). Otherwise returns "" and stops counting the copy, so that concurrent prunes cannot delete all copies.
   */
  release(view: StoreView, nodeId: string, image: HeldImage, isNamed = false): string {
    const nowMs = this.#clock.monotonic();
    for (const [key, endMs] of this.#pendingDeletions)
      if (endMs <= nowMs) this.#pendingDeletions.delete(key);
    const copies = this.#imageInventory.find(view.all("node"), image.id);
    const remaining = copies.filter(
      ({ node }) =>
        node.id !== nodeId &&
        node.status?.state === "READY_NODE" &&
        !this.#pendingDeletions.has(`${node.id}/${image.id}`),
    );
    // The image's id, digests and tags that no other node would have after the deletion.
    const lostNames = new Set(imageNamesOf(image));
    for (const name of remaining.flatMap((copy) => imageNamesOf(copy.image)))
      lostNames.delete(name);
    const context = { view, imageInventory: this.#imageInventory, nowMs: this.#clock.now() };
    const underReplicatedNames = new Set(
      !isNamed && remaining.length < desiredImageCopies ? imageNamesOf(image) : [],
    );
    const isLost = (reference = "") => lostNames.has(inventoryNameOf(reference));
    for (const { id, spec, previousSpec, pendingDelete } of view.all("service")) {
      const reference = spec?.task?.container?.image ?? "";
      const needsImage = isLost(reference) || isLost(previousSpec?.task?.container?.image);
      const isSecondCopy =
        underReplicatedNames.has(inventoryNameOf(reference)) &&
        !pendingDelete &&
        copiedImages(context, reference).some(({ name }) => underReplicatedNames.has(name));
      if (needsImage || isSecondCopy) return spec?.annotations?.name || id;
    }
    for (const release of view.all("release")) {
      const needsImage = imagesOfRelease(release).some(isLost);
      if (needsImage) return `${release.stack} (release ${release.number})`;
    }
    // A project's mounted files can be distributed as an image too, which a secret refers to.
    const archiveSecret = [...view.all("secret")].find(
      (secret) => archiveImageOf(secret) === image.id,
    );
    if (
      archiveSecret !== undefined &&
      (lostNames.has(image.id) || underReplicatedNames.has(image.id))
    )
      return `${stackOfSpec(archiveSecret.spec)} (files of its project)`;
    if (copies.some(({ node }) => node.id === nodeId)) {
      this.#pendingDeletions.set(`${nodeId}/${image.id}`, nowMs + deletionGraceMs);
    }
    for (const name of imageNamesOf(image)) this.#fetches.remove(name, nodeId);
    return "";
  }
}

/**
 * Throws PERMISSION_DENIED unless the node may read the image. That is the case if it:
 * - runs a task with the image, or has it among its `prefetches`;
 * - was told to keep a copy;
 * - is a build node, which may need it as a base image;
 * - is a manager, which could create such a task anyway.
 */
export function authorizeImageRead(
  view: StoreView,
  nodeId: string,
  reference: string,
  prefetches: readonly Prefetch[] = [],
): void {
  const node = view.get("node", nodeId);
  if (node?.role === "MANAGER" || node?.imageOrders.some((order) => order.reference === reference))
    return;
  if (isBuildNode(node)) return;
  const hasTask = view
    .tasksOfNode(nodeId)
    .some(
      ({ spec, desiredState }) =>
        [spec?.container?.image, ...archiveImagesOfTask(view, spec)].includes(reference) &&
        taskStateOrder(desiredState) <= taskStateOrder("COMPLETE"),
    );
  const needsImage = hasTask || prefetches.some((prefetch) => prefetch.reference === reference);
  if (needsImage && node !== undefined) return;
  throw new ClusterError("PERMISSION_DENIED", `node ${nodeId} has no task with image ${reference}`);
}
