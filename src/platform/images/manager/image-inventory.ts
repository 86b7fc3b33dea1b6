import { normalizeArchitecture } from "../../../base/architectures.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { ImageInventory } from "../../../gen/skep/ImageInventory.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import { imageKey } from "../../../model/images/image-key.ts";

/** An image on a node. */
export interface ImageOnNode {
  readonly node: Node;
  readonly image: HeldImage;
}

/** Searches the image inventories that nodes report. Each inventory is indexed on first use. */
export class ClusterImageInventory {
  readonly #indexes = new WeakMap<ImageInventory, ReadonlyMap<string, HeldImage>>();

  /** The images that have this id, digest or tag. */
  find(nodes: Iterable<Node>, name: string): ImageOnNode[] {
    const found: ImageOnNode[] = [];
    for (const node of nodes) {
      const inventory = node.description?.images;
      const image = inventory ? this.#index(inventory).get(name) : undefined;
      if (image !== undefined) found.push({ node, image });
    }
    return found;
  }

  #index(inventory: ImageInventory): ReadonlyMap<string, HeldImage> {
    const index =
      this.#indexes.get(inventory) ??
      new Map(
        inventory.images.flatMap((image) => imageNamesOf(image).map((name) => [name, image])),
      );
    this.#indexes.set(inventory, index);
    return index;
  }
}

/** The digest or tag under which nodes list the image of a reference. */
export function inventoryNameOf(reference: string): string {
  const { digest, tag } = imageKey(reference);
  return digest || tag;
}

/** The id, digests and tags of an image. */
export function imageNamesOf({ id, digests, tags }: HeldImage): string[] {
  return [id, ...digests, ...tags.map(({ name }) => name)];
}

/** Whether other nodes can try to fetch images from this node, even if it has not reconnected to a new leader yet. */
export function canServe({ status, description }: Node): boolean {
  return status?.state !== "DOWN" && Boolean(description?.images?.address);
}

/** The node's architecture in OCI terms. */
export function architectureOf(node: Node | undefined): string {
  return normalizeArchitecture(node?.description?.platform?.architecture ?? "");
}
