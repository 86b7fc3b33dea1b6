import { failedPrecondition } from "../../../base/errors.ts";
import type { ResolveTagResponse } from "../../../gen/skep/ResolveTagResponse.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { type TagContext, tagClaims } from "./tag-claims.ts";
import { conflictOf, conflictText, newestUntrustedClaim } from "./tag-conflicts.ts";

/** Tells the client to resolve the image at its registry. */
const useRegistry: ResolveTagResponse = { digest: "", architecture: "", isPushed: false };

/**
 * Resolves an image built in the cluster to the digest that a service is pinned to, or with `isBase`, that a manager's
 * build uses as its base. Throws FAILED_PRECONDITION if no digest works on all nodes, in which case clients warn and
 * keep the tag.
 */
export function resolveTag(
  context: TagContext,
  reference: string,
  isBase = false,
): ResolveTagResponse {
  const { tag, digest } = imageKey(reference);
  if (digest !== "") {
    const copies = context.imageInventory.find(context.view.all("node"), digest);
    const image = copies.find((copy) => copy.image.id === digest)?.image;
    return image ? { digest, architecture: image.architecture, isPushed: false } : useRegistry;
  }
  // A claim is a node's report that it has created the tag. The claims of ordinary workers are untrusted.
  const claims = tagClaims(context, tag);
  const [newest] = claims;
  const conflict = conflictOf(context, tag, claims);
  if (newest === undefined)
    return conflict === undefined ? useRegistry : { ...useRegistry, conflict };
  const { isPushed } = newest.tag;
  const { architecture } = newest.image;
  const chosen = { digest: newest.digest, architecture, isPushed };
  if (conflict !== undefined) return { ...chosen, conflict };
  const isUntrusted = !newest.isTrusted;
  const untrustedClaim = isUntrusted && !isPushed ? newestUntrustedClaim(context, tag) : undefined;
  const conflictWith = (reason: string) =>
    untrustedClaim ? conflictText(untrustedClaim, reason) : "";
  if (isUntrusted && isBase) {
    return {
      ...useRegistry,
      conflict: conflictWith("a manager does not build on a worker's image"),
    };
  }
  if (new Set(claims.map(({ image }) => image.architecture)).size <= 1) {
    // `registryConflict` is the error to raise if a registry turns out to have the name too.
    return { ...chosen, isUntrusted, registryConflict: conflictWith("a registry has that name") };
  }
  if (isPushed) return useRegistry;
  throw failedPrecondition(
    `image ${tag} was made in this swarm, but for several architectures, so it has no single digest`,
  );
}
