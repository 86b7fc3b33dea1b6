import { hostnameOf } from "../../../model/volumes/copies.ts";
import {
  isOfficial,
  isSetByManager,
  registryPins,
  type TagClaim,
  type TagContext,
  tagsOnNodes,
} from "./tag-claims.ts";
import { tagsLabel } from "./tag-rights.ts";

/** The newest tag with this name that an untrusted worker created. */
export function newestUntrustedClaim(context: TagContext, name: string): TagClaim | undefined {
  return tagsOnNodes(context, name).find(isUntrustedBuild);
}

/**
 * Returns an error message if the tag is ambiguous: an untrusted worker created its newest version, but that claim is
 * not among the valid `claims`, so it is unclear which image the user means.
 */
export function conflictOf(
  context: TagContext,
  name: string,
  claims: readonly TagClaim[],
): string | undefined {
  const all = tagsOnNodes(context, name);
  const untrusted = all.find(isUntrustedBuild);
  if (untrusted === undefined || claims.some(({ node }) => node === untrusted.node))
    return undefined;
  const [chosen] = claims;
  // If the competing images were all pushed, the registry decides.
  if (untrusted.tag.isPushed && (chosen?.tag.isPushed ?? true)) return undefined;
  const pulled = all.find((claim) => isSetByManager(claim) && claim.tag.kind === "TAG_PULLED");
  const owner = chosen ?? pulled;
  if (owner !== undefined) {
    // `all` is sorted newest first.
    const isOwnerNewer = all.findIndex(({ node }) => node === owner.node) < all.indexOf(untrusted);
    if (isOwnerNewer || owner.image.id === untrusted.image.id) return undefined;
  }
  // Suggested where marking the worker as trusted would not resolve the conflict.
  const rename = "give it another tag";
  if (pulled !== undefined) {
    return conflictText(
      untrusted,
      `manager ${hostnameOf(pulled.node)} has pulled that name`,
      rename,
    );
  }
  const isProtectedName = isOfficial(name) && registryPins(context, name).length > 0;
  const remedy = isProtectedName ? rename : undefined;
  if (!chosen?.isTrusted) {
    return conflictText(untrusted, "a service runs a registry's image of that name", remedy);
  }
  const creator = context.view.get("node", chosen.tag.record?.makerId ?? "") ?? chosen.node;
  const reason = `another image has that name on ${creator.role.toLowerCase()} ${hostnameOf(creator)}`;
  return conflictText(untrusted, reason, remedy);
}

/** Describes a conflict, and how to select either image. */
export function conflictText({ node, tag }: TagClaim, reason: string, remedy?: string): string {
  const worker = hostnameOf(node);
  const label = (value: string) => `"skep node update --label-add ${tagsLabel}=${value} ${worker}"`;
  return [
    `image ${tag.name} was made on worker ${worker}, but ${reason}.`,
    `To use the worker's image, ${remedy ?? `run ${label("trust")}`}.`,
    `Otherwise run "skep image rm ${tag.name}" on ${worker}, or ${label("ignore")}`,
  ].join(" ");
}

function isUntrustedBuild({ tag, isTrusted }: TagClaim): boolean {
  return tag.kind === "TAG_MADE" && !isTrusted;
}
