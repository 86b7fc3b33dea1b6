import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { HeldTag } from "../../../gen/skep/HeldTag.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import {
  recordCreatedBy,
  recordOfOriginal,
  recordWithoutCreator,
  reportedTagTimeMs,
  withTagRecords,
} from "./new-records.ts";
import { savedImagesOf } from "./saved/saved-images.ts";
import type { TagContext } from "./tag-claims.ts";

/**
 * Applies a node's reported description. Each image tag gets the leader's provenance record (who created it, and when),
 * overwriting any that the node sent. The node's clock is only trusted for tags that it already has when it joins.
 */
export function applyNodeDescription(
  context: TagContext,
  node: Node,
  description: NodeDescription,
): Node {
  const inventory = node.description?.images;
  const known = new Map(
    inventory?.images.flatMap((image) => image.tags.map((tag) => [keyOf(image, tag), tag.record])),
  );
  return withTagRecords({ ...node, description }, (image, tag) => {
    const record = known.get(keyOf(image, tag));
    if (record) return record;
    // A copy whose original is gone gets time 0, so it ranks as the oldest.
    if (tag.kind === "TAG_COPIED")
      return (
        recordOfOriginal(context, node, image, tag) ??
        recordWithoutCreator(0, isRestoredWithTrust(context, image, tag))
      );
    const isFirstReport = !inventory;
    return recordCreatedBy(
      node,
      isFirstReport ? reportedTagTimeMs(tag, context.nowMs) : context.nowMs,
    );
  });
}

// Includes the node's timestamp, so that setting the tag again creates a new record.
function keyOf({ id }: HeldImage, { name, kind, atMs }: HeldTag): string {
  return `${id} ${kind} ${atMs} ${name}`;
}

/** Whether the backup repository has the image under this tag, saved from a trusted node. */
function isRestoredWithTrust({ view }: TagContext, { id }: HeldImage, { name }: HeldTag): boolean {
  return savedImagesOf(view).some(
    (image) => image.id === id && image.tag === name && image.isTrusted,
  );
}
