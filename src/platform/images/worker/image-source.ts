import { must } from "../../../base/assert.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import type { DescribeImageRequest } from "../../../gen/skep/DescribeImageRequest.ts";
import type { ImageCatalogClient } from "../../../gen/skep/ImageCatalog.ts";
import type { ImageSourceHandlers } from "../../../gen/skep/ImageSource.ts";
import { digestsOf, type StoredImage } from "../../../image/image-index.ts";
import type { ImageStore } from "../../../image/image-store.ts";
import { type ImageOffer, offerOf } from "../../../image/peers/image-offer.ts";
import type { IncomingImage } from "../../../image/peers/incoming-image.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import type { ServiceHandlers, UnaryApi } from "../../../rpc/api.ts";
import type { CallContext } from "../../../rpc/call.ts";
import type { RoleRule } from "../../../rpc/roles.ts";

/** The limit on concurrent layer reads per calling node. Further calls are rejected, and the caller retries. */
const readsMax = 64;

export const sourceRoles = {
  DescribeImage: "worker",
  ReadLayer: "worker",
} as const satisfies Record<string, RoleRule>;

export interface ImageSourceDeps {
  readonly images: Pick<ImageStore, "storedImages" | "content">;
  readonly catalog: Pick<UnaryApi<ImageCatalogClient>, "checkReader">;
  /** The image that this node is fetching for a reference. */
  readonly incoming: (reference: string) => IncomingImage | undefined;
  /** Only on managers: looks up an image restored from the backup repository. */
  readonly restored?: (request: DescribeImageRequest) => OpenImage | undefined;
}

/** An image whose layers can be read. */
export interface OpenImage {
  /** The image's manifests, config and layer list. */
  readonly offer: ImageOffer;
  readonly read: (blob: string, offset: number) => AsyncIterable<Buffer>;
}

/** Handles the ImageSource service. `deps` returns undefined while the node starts. */
export function sourceHandlers(
  deps: () => ImageSourceDeps | undefined,
): ServiceHandlers<ImageSourceHandlers> {
  const reads = new Set<CallContext>();
  return {
    async describeImage(request, context) {
      const { offer } = await openImage(request, context, deps()).catch(rethrowAsUnavailable);
      return { documents: [...offer.documents], layers: [...offer.layers] };
    },
    async readLayer(request, context, stream) {
      const callerReads = [...reads].filter(({ peer }) => peer?.nodeId === context.peer?.nodeId);
      if (callerReads.length >= readsMax) {
        throw new ClusterError("UNAVAILABLE", `a node may read ${readsMax} layers at a time`);
      }
      reads.add(context);
      try {
        const { offer, read } = await openImage(request, context, deps());
        if (!offer.layers.some(({ blob }) => blob === request.blob)) {
          throw new ClusterError("NOT_FOUND", `the image has no layer ${request.blob}`);
        }
        for await (const data of read(request.blob, request.offset)) await stream.write({ data });
      } catch (error) {
        rethrowAsUnavailable(error);
      } finally {
        reads.delete(context);
      }
    },
  };
}

/** The leader authorizes the caller for the reference. This node then checks that the digest matches the reference. */
async function openImage(
  { reference, digest }: DescribeImageRequest,
  { peer, signal }: CallContext,
  deps: ImageSourceDeps | undefined,
): Promise<OpenImage> {
  if (deps === undefined) throw new ClusterError("UNAVAILABLE", "the node is still starting");
  const { nodeId } = must(peer, "the caller's certificate");
  await deps.catalog.checkReader({ nodeId, reference });
  const key = imageKey(reference);
  const hasDigest = (image: StoredImage) =>
    image.id === digest || digestsOf(image).includes(digest);
  const isPinned = key.digest !== "";
  const matchesReference = (image: StoredImage) =>
    isPinned ? key.digest === digest : image.tags.includes(key.tag);
  const stored = deps.images
    .storedImages()
    .find((image) => hasDigest(image) && matchesReference(image));
  if (stored !== undefined) {
    const { content } = deps.images;
    const offer = await offerOf(stored, digest, content);
    return { offer, read: (blob, offset) => content.stream(blob, offset) };
  }
  const restored = deps.restored?.({ reference, digest });
  if (restored !== undefined) return restored;
  const incoming = deps.incoming(reference);
  if (incoming === undefined) {
    throw new ClusterError("NOT_FOUND", `the node does not have image ${reference}`);
  }
  const offer = await incoming.offer(signal);
  return { offer, read: (blob, offset) => incoming.read(blob, offset, signal) };
}

// Read errors are expected: the image may be removed, or the caller may disconnect, at any time.
function rethrowAsUnavailable(error: unknown): never {
  if (isClusterError(error)) throw error;
  throw new ClusterError("UNAVAILABLE", `the image cannot be read: ${errorMessage(error)}`);
}
