import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import { imageKey } from "../../../../model/images/image-key.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { canServe } from "../image-inventory.ts";
import { neededReferences } from "../needed-images.ts";
import { clusterOnlyImages } from "../second-copies.ts";
import { type TagContext, tagClaims, tagsOnNodes } from "../tag-claims.ts";
import { savedImagesOf } from "./saved-images.ts";

type Context = TagContext & { readonly view: StoreView };

const unsaved = {
  tag: "",
  isTrusted: false,
  state: "IMAGE_UNSAVED",
  saveError: "",
  readError: "",
} as const;

/** Lists the images that the backup repository should hold. Service images come before those of earlier releases. */
export function planImages(context: Context): SavedImage[] {
  const stored = savedImagesOf(context.view);
  return [...neededReferences(context.view)].flatMap((reference) =>
    imagesNamed(context, reference, stored)
      .sort((a, b) => a.id.localeCompare(b.id))
      .map((image) => withHolders(context, withTag(context, image))),
  );
}

function imagesNamed(
  context: Context,
  reference: string,
  stored: readonly SavedImage[],
): SavedImage[] {
  const storedForReference = stored.filter((image) => image.reference === reference);
  const onNodes = clusterOnlyImages(context, reference).map(
    ({ image: { id, architecture } }) =>
      storedForReference.find((image) => image.id === id) ?? {
        ...unsaved,
        reference,
        id,
        architecture,
      },
  );
  const { tag, digest } = imageKey(reference);
  if (digest !== "") {
    const storedWithSameId = stored
      .filter(({ id }) => id === digest)
      .map((image) => ({ ...image, reference, tag: "" }));
    // A digest names exactly one image, so take the best available entry.
    return [...onNodes, ...storedForReference, ...storedWithSameId].slice(0, 1);
  }
  // Nodes that have the tag are authoritative, since it may now refer to a registry image. Stored entries only fill in
  // the other architectures.
  const architecturesOnNodes = tagsOnNodes(context, tag).map(({ image }) => image.architecture);
  const remembered =
    storedForReference.length > 0
      ? storedForReference
      : stored.filter((image) => image.tag === tag).slice(0, 1);
  const gone = remembered.filter(
    ({ architecture }) => !architecturesOnNodes.includes(architecture),
  );
  return [...onNodes, ...gone.map((image) => ({ ...image, reference }))];
}

/**
 * Sets or clears the entry's tag, depending on whether the tag still points to this image. Leaves the entry unchanged
 * if no node has the tag for its architecture.
 */
function withTag(context: Context, saved: SavedImage): SavedImage {
  const { tag } = imageKey(saved.reference);
  const fits = ({ image }: { image: { architecture: string } }) =>
    image.architecture === saved.architecture;
  if (!tagsOnNodes(context, tag).some(fits)) return saved;
  const claim = tagClaims(context, tag).find(fits);
  return claim?.image.id === saved.id
    ? { ...saved, tag, isTrusted: claim.isTrusted }
    : { ...saved, tag: "", isTrusted: false };
}

/** Clears the read error and the lost state of an image that some node can serve. */
function withHolders({ view, imageInventory }: Context, image: SavedImage): SavedImage {
  if (!imageInventory.find(view.all("node"), image.id).some(({ node }) => canServe(node)))
    return image;
  return {
    ...image,
    readError: "",
    state: image.state === "IMAGE_LOST" ? "IMAGE_UNSAVED" : image.state,
  };
}
