import type { Clock } from "../../../base/clock.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { LocateImageRequest } from "../../../gen/skep/LocateImageRequest.ts";
import type { LocateImageResponse } from "../../../gen/skep/LocateImageResponse.ts";
import { upcomingImages } from "../../../manager/common/upcoming-images.ts";
import { isBuildNode } from "../../../model/build-nodes.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { archiveImageOf, archiveImagesOfTask } from "../../../model/project-files.ts";
import { imagesOfRelease, stackOfSpec } from "../../../model/releases.ts";
import { taskStateOrder } from "../../../model/task-state.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { orderFor } from "../data/volumes/orders.ts";
import { FetchTable } from "./fetch-table.ts";
import { architectureOf, canServe, Holdings, heldName, namesOf } from "./holdings.ts";
import { pulledDigestFor } from "./pulled-images.ts";
import { copiedImages, copiesWanted } from "./second-copies.ts";
import { tagClaims } from "./tag-claims.ts";

/** How long a node has to delete a released image and report that. Afterwards its copy counts again. */
const releaseMs = 60_000;
const holdersNamedMax = 3;

/** Answers the questions of nodes about images, from the inventories in their descriptions. */
export class ImageCatalog {
  readonly #clock: Clock;
  readonly #checkReader: typeof checkReader;
  readonly #holdings = new Holdings();
  readonly #fetches = new FetchTable();
  /** When each release ends, by "node id/image id". */
  readonly #released = new Map<string, number>();

  constructor(clock: Clock, check = checkReader) {
    this.#checkReader = check;
    this.#clock = clock;
  }

  /** Says what the image of a task is, and where its node gets it. Throws the error of `checkReader`. */
  locate(view: StoreView, nodeId: string, request: LocateImageRequest): LocateImageResponse {
    this.#checkReader(view, nodeId, request.reference);
    const key = imageKey(request.reference);
    const architecture = architectureOf(view.get("node", nodeId));
    const find = (name: string) => this.#holdings.find(view.all("node"), name);
    const context = { view, holdings: this.#holdings, nowMs: this.#clock.now() };
    const claims = tagClaims(context, key.tag);
    const claim = claims.find(({ node }) => architectureOf(node) === architecture) ?? claims[0];
    const digest = key.digest || request.digest || (claim?.digest ?? "");
    const holdings = find(digest || key.tag).filter(
      ({ node, image }) =>
        node.id !== nodeId &&
        // The digest of an index stands for another image on each architecture.
        (image.id === digest || architectureOf(node) === architecture) &&
        (key.digest !== "" || namesOf(image).includes(key.tag)),
    );
    const holders =
      digest === "" || request.isInquiry ? [] : holdings.filter(({ node }) => canServe(node));
    const sources = this.#fetches.assign(view, { ...request, nodeId, digest, holders });
    const pulledDigest = digest === "" && pulledDigestFor(context, nodeId, key.tag);
    return {
      digest,
      ...(pulledDigest && { pulledDigest }),
      sources: sources.map(({ id, description }) => ({
        nodeId: id,
        address: description?.images?.address ?? "",
      })),
      holders: holdings.slice(0, holdersNamedMax).map(({ node }) => hostnameOf(node)),
      isClusterOnly: holdings.some(({ image }) => image.id === digest),
      tag: claim !== undefined && namesOf(claim.image).includes(digest) ? claim.tag : null,
      isUntrusted: key.digest === "" && request.digest === "" && claim?.isTrusted === false,
    };
  }

  abandon(nodeId: string, digest: string): void {
    this.#fetches.remove(digest, nodeId);
  }

  /**
   * Returns the name of a service that needs this node's copy of an image, now or for a rollback. Unless a user has
   * named the image, that includes the second copy of one that a service uses. Otherwise it returns
   * "" and stops counting the copy, so that nodes which prune at the same time do not rely on each other.
   */
  release(view: StoreView, nodeId: string, image: HeldImage, isNamed = false): string {
    const nowMs = this.#clock.monotonic();
    for (const [key, endMs] of this.#released) if (endMs <= nowMs) this.#released.delete(key);
    const copies = this.#holdings.find(view.all("node"), image.id);
    const remaining = copies.filter(
      ({ node }) =>
        node.id !== nodeId &&
        node.status?.state === "READY_NODE" &&
        !this.#released.has(`${node.id}/${image.id}`),
    );
    const lostNames = new Set(namesOf(image));
    for (const name of remaining.flatMap((copy) => namesOf(copy.image))) lostNames.delete(name);
    const context = { view, holdings: this.#holdings, nowMs: this.#clock.now() };
    const scarceNames = new Set(!isNamed && remaining.length < copiesWanted ? namesOf(image) : []);
    const isLost = (reference = "") => lostNames.has(heldName(reference));
    for (const { id, spec, previousSpec, pendingDelete } of view.all("service")) {
      const reference = spec?.task?.container?.image ?? "";
      const isUser = isLost(reference) || isLost(previousSpec?.task?.container?.image);
      const isSecondCopy =
        scarceNames.has(heldName(reference)) &&
        !pendingDelete &&
        copiedImages(context, reference).some(({ name }) => scarceNames.has(name));
      if (isUser || isSecondCopy) return spec?.annotations?.name || id;
    }
    for (const release of view.all("release")) {
      const isUser = imagesOfRelease(release).some(isLost);
      if (isUser) return `${release.stack} (release ${release.number})`;
    }
    const key = [...view.all("secret")].find((secret) => archiveImageOf(secret) === image.id);
    if (key !== undefined && (lostNames.has(image.id) || scarceNames.has(image.id)))
      return `${stackOfSpec(key.spec)} (files of its project)`;
    if (copies.some(({ node }) => node.id === nodeId)) {
      this.#released.set(`${nodeId}/${image.id}`, nowMs + releaseMs);
    }
    for (const name of namesOf(image)) this.#fetches.remove(name, nodeId);
    return "";
  }
}

/**
 * Throws PERMISSION_DENIED unless the node is to run a task with this image, now or later in an update, receives the
 * volume of such a task, is to keep a copy of it, may need it as the base of a build, or is a manager and
 * so could make one.
 */
export function checkReader(view: StoreView, nodeId: string, reference: string): void {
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
  const isWanted =
    hasTask ||
    upcomingImages(view, nodeId).some((image) => image.reference === reference) ||
    receivesVolumeOf(view, nodeId, reference);
  if (isWanted && node !== undefined) return;
  throw new ClusterError("PERMISSION_DENIED", `node ${nodeId} has no task with image ${reference}`);
}

function receivesVolumeOf(view: StoreView, nodeId: string, reference: string): boolean {
  return [...view.all("volume")]
    .filter(({ transfer }) => transfer?.toNodeId === nodeId)
    .flatMap(({ id }) => orderFor(view, id, nodeId)?.receive?.images ?? [])
    .some((image) => image.reference === reference);
}
