import type { DistributionData } from "./images.ts";

/** Whether this node's copy of an image may be deleted ("free") or a service needs it. "unknown" without a leader. */
export type ImageDeletionVerdict =
  { readonly kind: "free" | "unknown" } | { readonly kind: "needed"; readonly service: string };

/** An image that was created on a node of the swarm, rather than pulled. */
export interface SwarmBuiltImage extends DistributionData {
  /** Whether the registry takes precedence, because the tag was pushed afterwards or was created on a worker. */
  readonly yieldsToRegistry: boolean;
  readonly isPushed: boolean;
  /**
   * The error message to use if the registry has a different image under this name; "" to accept the registry's image.
   */
  readonly registryConflict: string;
}

/** What the swarm knows about images. */
export interface SwarmImages {
  /**
   * The digest of an image that was made in the swarm; undefined for other images, and unless this node is a manager.
   * Throws FAILED_PRECONDITION when no single digest works on all nodes, and ALREADY_EXISTS when a worker's tag is in
   * conflict with another.
   */
  resolve(reference: string): Promise<SwarmBuiltImage | undefined>;
  /** Whether some node or the backup repository has the image. False unless this node is a manager. */
  has(reference: string): boolean;
  /**
   * Must be called before deleting an image. If a user asked for it by name (`isNamed`), only the last copy counts as
   * needed.
   */
  release(id: string, isNamed?: boolean): Promise<ImageDeletionVerdict>;
}
