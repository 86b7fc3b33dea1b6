import { ClusterError } from "../../../../base/errors.ts";
import type { ImagePeer } from "../../../../gen/skep/ImagePeer.ts";
import type { LocateImageRequest } from "../../../../gen/skep/LocateImageRequest.ts";
import type { LocateImageResponse } from "../../../../gen/skep/LocateImageResponse.ts";
import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { architectureOf } from "../image-inventory.ts";
import { savedImagesOf } from "./saved-images.ts";

/**
 * Starts restoring an image from the backup repository. Returns the peer to fetch it from, or undefined until it is
 * ready.
 */
export type OfferSaved = (id: string) => ImagePeer | undefined;

const repositoryHolder = "the repository";

/**
 * Falls back to the backup repository if `located` has no source node. Throws UNAVAILABLE while the image is being
 * restored, which makes the task wait.
 */
export function locateSaved(
  view: StoreView,
  request: LocateImageRequest & { readonly nodeId: string },
  located: LocateImageResponse,
  offer: OfferSaved,
): LocateImageResponse {
  const image = located.sources.length === 0 ? findSavedImage(view, request, located) : undefined;
  if (image === undefined) return located;
  const holders = [...located.holders, repositoryHolder];
  // An inquiry only asks who has the image, so it starts no restore.
  if (request.isInquiry) return image.readError === "" ? { ...located, holders } : located;
  const source = offer(image.id);
  if (source === undefined) {
    // The restore failed. Return the offline holders, so that the caller's error names a node that could come back.
    if (image.readError !== "" && located.holders.length > 0) return located;
    throw new ClusterError("UNAVAILABLE", "it is still being read from the repository");
  }
  const restoredTag = {
    name: image.tag,
    kind: "TAG_MADE",
    atMs: 0,
    digest: "",
    isPushed: false,
  } as const;
  return {
    digest: image.id,
    sources: request.failedNodeIds.includes(source.nodeId) ? [] : [source],
    holders,
    isClusterOnly: true,
    tag: located.tag ?? (image.tag === "" ? null : restoredTag),
    isUntrusted: located.digest === "" ? !image.isTrusted : located.isUntrusted === true,
  };
}

// Also tries images marked as unsaved: they may have been saved after the backup from which this cluster was restored.
function findSavedImage(
  view: StoreView,
  { nodeId, reference }: { readonly nodeId: string; readonly reference: string },
  { digest, holders }: LocateImageResponse,
): SavedImage | undefined {
  if (!view.cluster()?.repository) return undefined;
  const node = view.get("node", nodeId);
  const all = savedImagesOf(view);
  const named = all.filter((candidate) => candidate.reference === reference);
  const image =
    digest === ""
      ? named.find(({ architecture }) => architecture === architectureOf(node))
      : [...named, ...all].find(({ id }) => id === digest);
  if (image === undefined || image.state === "IMAGE_LOST") return undefined;
  // The backup has failed, so prefer waiting for an offline node that has the image.
  if (image.saveError !== "" && holders.length > 0) return undefined;
  const isOnNode =
    digest !== "" && node?.description?.images?.images.some(({ id }) => id === digest);
  return isOnNode ? undefined : image;
}
