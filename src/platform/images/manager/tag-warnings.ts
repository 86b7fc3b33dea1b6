import { imageKey } from "../../../model/images/image-key.ts";
import { hostnameOf } from "../../../model/volumes/copies.ts";
import {
  isSetByManager,
  type TagClaim,
  type TagContext,
  tagClaims,
  tagsOnNodes,
} from "./tag-claims.ts";

/** Warns if a service's image comes from a worker, or if a worker's newer image with the same tag was ignored. */
export function tagWarnings(context: TagContext, reference: string): string[] {
  const { tag, digest } = imageKey(reference);
  // A claim is a node's report that the tag points to one of its images. Both lists are sorted newest first.
  const allClaims = tagsOnNodes(context, tag);
  const [chosen] = tagClaims(context, tag);
  const claimsOfUsedImage = allClaims.filter(
    (claim) => claim.digest === (digest || chosen?.digest),
  );
  const source = claimsOfUsedImage.find((claim) => claim.tag.kind !== "TAG_PULLED");
  if (source !== undefined && !claimsOfUsedImage.some(isSetByManager)) {
    return [`image ${tag} is the one that ${describeOrigin(source)}`];
  }
  const [newest] = allClaims;
  if (newest?.tag.kind !== "TAG_MADE" || newest.tag.isPushed) return [];
  if (newest.digest === chosen?.digest || claimsOfUsedImage.includes(newest)) return [];
  const rule = newest.isTrusted
    ? "only a manager can redefine a tag that the swarm has from a registry"
    : "a worker cannot redefine the tag of a manager or a registry";
  return [
    `image ${tag} is not the one that ${describeOrigin(newest)}, because ${rule}; to run that image, give it another tag`,
  ];
}

function describeOrigin({ node, tag }: TagClaim): string {
  const verb = tag.kind === "TAG_MADE" ? "was made on" : "was copied to";
  return `${verb} ${node.role.toLowerCase()} ${hostnameOf(node)}`;
}
