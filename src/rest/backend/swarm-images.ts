import type { DistributionData } from "./images.ts";

/** Whether the swarm can do without this node's copy of an image. That is unknown without a leader. */
export type ImageRelease =
  | { readonly kind: "free" | "unknown" }
  | { readonly kind: "needed"; readonly service: string };

/** An image that was made in the swarm. */
export interface MadeImage extends DistributionData {
  /** Whether the registry is asked first, because the tag was pushed afterwards or is a worker's. */
  readonly yieldsToRegistry: boolean;
  readonly isPushed: boolean;
  /** The text with which the name is refused if the registry has another image; "" if that image is simply taken. */
  readonly registryConflict: string;
}

/** What the swarm knows about images. */
export interface SwarmImages {
  /**
   * The digest of an image that was made in the swarm; undefined for other images, and unless this node is a manager.
   * Throws FAILED_PRECONDITION when no single digest works on all nodes, and ALREADY_EXISTS when a worker's tag is in
   * conflict with another.
   */
  resolve(reference: string): Promise<MadeImage | undefined>;
  /** Must be called before an image is deleted. If a user has named it, it is needed only as the last copy. */
  release(id: string, isNamed?: boolean): Promise<ImageRelease>;
}
