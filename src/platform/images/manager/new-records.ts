import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { HeldTag } from "../../../gen/skep/HeldTag.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { TagRecord } from "../../../gen/skep/TagRecord.ts";
import { type TagContext, tagsOnNodes } from "./tag-claims.ts";
import { isTrustedNode } from "./tag-rights.ts";

/** A tag's timestamp is ignored if it is further in the future than this. */
const clockSkewMsMax = 5 * 60_000;

/**
 * Sets the record of every image tag on a node. A record is the leader's provenance data: who created the tag, and
 * when.
 */
export function withTagRecords(
  node: Node,
  recordOf: (image: HeldImage, tag: HeldTag) => TagRecord,
): Node {
  const { description } = node;
  if (!description?.images?.images.length) return node;
  const images = description.images.images.map((image) => ({
    ...image,
    tags: image.tags.map((tag) => ({ ...tag, record: recordOf(image, tag) })),
  }));
  return { ...node, description: { ...description, images: { ...description.images, images } } };
}

export function recordCreatedBy(node: Node, learnedAtMs: number): TagRecord {
  return { learnedAtMs, makerId: node.id, wasTrusted: isTrustedNode(node) };
}

export function recordWithoutCreator(learnedAtMs: number, wasTrusted: boolean): TagRecord {
  return { learnedAtMs, makerId: "", wasTrusted };
}

/** For a copied tag, the record of the same tag on another node, preferring a trusted one. */
export function recordOfOriginal(
  context: TagContext,
  holder: Node,
  { id }: HeldImage,
  { name }: HeldTag,
): TagRecord | undefined {
  const same = tagsOnNodes(context, name).filter(
    ({ node, image, tag }) => node.id !== holder.id && image.id === id && tag.kind !== "TAG_PULLED",
  );
  const original = same.find(({ isTrusted }) => isTrusted) ?? same[0];
  if (original === undefined) return undefined;
  const { node, tag, isTrusted } = original;
  const record = tag.record ?? (tag.kind === "TAG_MADE" ? recordCreatedBy(node, 0) : undefined);
  return record && { ...record, wasTrusted: isTrusted };
}

/** The tag's creation time according to its node. An implausible time becomes 0, which ranks the tag as the oldest. */
export function reportedTagTimeMs({ atMs }: HeldTag, nowMs: number): number {
  return atMs > nowMs + clockSkewMsMax ? 0 : Math.min(atMs, nowMs);
}
