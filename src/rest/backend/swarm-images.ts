import type { DistributionData } from "./images.ts";

/** Whether the swarm can do without this node's copy of an image. That is unknown without a leader. */
export type ImageRelease =
  | { readonly kind: "free" | "unknown" }
  | { readonly kind: "needed"; readonly service: string };

/** An image that was made in the swarm. */
export interface MadeImage extends DistributionData {
  /** Whether its tag was pushed afterwards. The registry then has the same image under it, or a newer one. */
  readonly isPushed: boolean;
}

/** What the swarm knows about images. */
export interface SwarmImages {
  /**
   * The digest of an image that was made in the swarm; undefined for other images, and unless this node is a manager.
   * Throws FAILED_PRECONDITION when no single digest works on all nodes.
   */
  resolve(reference: string): Promise<MadeImage | undefined>;
  /** Must be called before an image is deleted. */
  release(id: string): Promise<ImageRelease>;
}
