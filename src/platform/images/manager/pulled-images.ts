import { imageKey } from "../../../model/images/image-key.ts";
import { architectureOf, canServe, type ImageOnNode } from "./image-inventory.ts";
import { registryPins, type TagContext, tagsOnNodes } from "./tag-claims.ts";
import { isTrustedNode } from "./tag-rights.ts";

/** The copies of a registry image on all nodes. */
export function pulledCopies(context: TagContext, reference: string): ImageOnNode[] {
  const { tag, digest } = imageKey(reference);
  return digest === ""
    ? tagsOnNodes(context, tag).filter(
        (claim) => claim.tag.kind === "TAG_PULLED" || claim.tag.isPushed,
      )
    : context.imageInventory.find(context.view.all("node"), digest);
}

/**
 * The digest that a node should use for a tag when the registry is unreachable, or "". A digest reported by an
 * untrusted worker is only offered to other untrusted workers, and only if no trusted node has the tag and no service
 * pins it to a registry digest (decision 0039).
 */
export function pulledDigestFor(context: TagContext, nodeId: string, name: string): string {
  const reader = context.view.get("node", nodeId);
  if (reader === undefined) return "";
  const all = tagsOnNodes(context, name);
  const acceptsUntrusted =
    !isTrustedNode(reader) &&
    !all.some(({ isTrusted }) => isTrusted) &&
    registryPins(context, name).length === 0;
  const acceptedDigests = new Set(
    all.flatMap(({ isTrusted, digest }) => (isTrusted || acceptsUntrusted ? digest : [])),
  );
  const served = all.find(
    ({ node, tag }) =>
      tag.kind === "TAG_PULLED" &&
      acceptedDigests.has(tag.digest) &&
      canServe(node) &&
      architectureOf(node) === architectureOf(reader),
  );
  return served?.digest ?? "";
}
