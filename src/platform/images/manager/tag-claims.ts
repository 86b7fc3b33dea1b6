import type { HeldTag } from "../../../gen/skep/HeldTag.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { ClusterImageInventory, ImageOnNode } from "./image-inventory.ts";
import { isTrustedNode, tagsLabelOf } from "./tag-rights.ts";

/** The inputs for resolving an image tag within the cluster. */
export interface TagContext {
  readonly view: Pick<StoreView, "all" | "get">;
  readonly imageInventory: ClusterImageInventory;
  readonly nowMs: number;
}

/** A node's report that a tag points to one of its images. */
export interface TagClaim extends ImageOnNode {
  readonly tag: HeldTag;
  /**
   * What services are pinned to: the registry digest if the image was pushed, so that it can also be pulled, otherwise
   * its id.
   */
  readonly digest: string;
  /** Whether a manager or a trusted worker created the tag, on this node or on the one it was copied from. */
  readonly isTrusted: boolean;
}

/**
 * The valid claims that the tag `name` was created in the cluster, newest first. Empty if the tag refers to a registry
 * image. Only a manager can redefine a tag that a manager has pulled, or an official image that a service runs.
 * Untrusted claims are only returned if there are no trusted ones, and only apply if no registry has the name.
 */
export function tagClaims(context: TagContext, name: string): TagClaim[] {
  const all = tagsOnNodes(context, name);
  const managerClaims = all.filter(isSetByManager);
  const pulledIndex = managerClaims.findIndex(({ tag }) => tag.kind === "TAG_PULLED");
  // Once a manager has pulled the tag, only what managers have created since then counts.
  if (pulledIndex >= 0) return managerClaims.slice(0, pulledIndex);
  const created = all.filter(({ tag }) => tag.kind !== "TAG_PULLED");
  const areAllByManagers = created.length === managerClaims.length;
  if (areAllByManagers) return created;
  const pinned = registryPins(context, name);
  if (pinned.length > 0 && isOfficial(name)) return managerClaims;
  const trusted = created.filter(({ isTrusted }) => isTrusted);
  if (trusted.length > 0) return trusted;
  // A service pinned to a registry digest proves that the registry has the name, even while it is unreachable.
  return created.filter(({ image }) => pinned.length === 0 || pinned.includes(image.id));
}

/** Every node's claim for a tag, newest first. */
export function tagsOnNodes({ view, imageInventory }: TagContext, name: string): TagClaim[] {
  const claims: TagClaim[] = [];
  for (const { node, image } of imageInventory.find(view.all("node"), name)) {
    const tag = image.tags.find((candidate) => candidate.name === name);
    if (tag === undefined) continue;
    const isCopy = tag.kind === "TAG_COPIED";
    const creator = isCopy ? view.get("node", tag.record?.makerId ?? "") : node;
    if (tagsLabelOf(node) === "ignore" || tagsLabelOf(creator) === "ignore") continue;
    const isTrusted = creator ? isTrustedNode(creator) : (tag.record?.wasTrusted ?? false);
    // For a copy, the leader has verified the id against the original, but not the digest.
    const isDigestUnverified = isCopy && !isTrustedNode(node);
    const digest = isDigestUnverified ? image.id : tag.digest || image.id;
    claims.push({ node, image, tag, digest, isTrusted });
  }
  return claims.sort(
    (a, b) =>
      learnedAtMs(b) - learnedAtMs(a) ||
      Number(b.tag.kind === "TAG_MADE") - Number(a.tag.kind === "TAG_MADE") ||
      a.node.id.localeCompare(b.node.id),
  );
}

/** Whether a manager pulled or created the tag itself, rather than copying it from another node. */
export function isSetByManager({ node, tag }: TagClaim): boolean {
  return node.role === "MANAGER" && tag.kind !== "TAG_COPIED";
}

/**
 * Names without a slash are Docker Hub's official images. Users cannot push there, so a registry's digest under such a
 * name is not an earlier build of theirs.
 */
export function isOfficial(name: string): boolean {
  return !name.includes("/");
}

/** The ids of the images that services use under this tag, pinned by a registry digest. */
export function registryPins({ view, imageInventory }: TagContext, name: string): string[] {
  return [...view.all("service")].flatMap(({ spec, pendingDelete }) => {
    const { tag, digest } = imageKey(spec?.task?.container?.image ?? "");
    if (pendingDelete || tag !== name) return [];
    const ids = imageInventory.find(view.all("node"), digest).map(({ image }) => image.id);
    // A service that is pinned to an image's own id uses no registry.
    return ids.filter((id) => id !== digest);
  });
}

// A tag lacks its record only while `migrations/tag-records.ts` compares it with others.
function learnedAtMs({ tag }: TagClaim): number {
  return tag.record?.learnedAtMs ?? tag.atMs;
}
