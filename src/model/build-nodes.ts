import { createHash } from "node:crypto";
import { ClusterError } from "../base/errors.ts";
import type { Node } from "../gen/skep/Node.ts";
import { hasFeature } from "./features/features.ts";
import { hostnameOf } from "./volumes/copies.ts";

/** With the value "true", managers send the builds of `skep build` and `skep deploy` to this node. */
export const builderLabel = "skep.builder";

export function isBuildNode(node: Node | undefined): boolean {
  return node?.spec?.annotations?.labels[builderLabel] === "true";
}

export interface BuildWish {
  /** The manager that has got the request. */
  readonly ownId: string;
  /** Builds with the same text go to the same node, which has their cache. */
  readonly affinity: string;
  /** Whether the node has the architecture of the image. Others are chosen only if no such node has the label. */
  fits(node: Node): boolean;
  /** Whether a node without the label may build, if neither this manager nor a node with the label fits. */
  mayStandIn?(node: Node): boolean;
}

/** Pure: the node that builds; undefined for the manager itself. Throws UNAVAILABLE if no node with the label can. */
export function chooseBuildNode(nodes: readonly Node[], wish: BuildWish): Node | undefined {
  const labelled = nodes.filter(isBuildNode);
  const usual = labelled.length > 0 ? labelled : nodes.filter(({ id }) => id === wish.ownId);
  const standIns = usual.some(wish.fits)
    ? []
    : nodes.filter((node) => wish.fits(node) && wish.mayStandIn?.(node) && !obstacleOf(node));
  const candidates = [labelled.filter(wish.fits), standIns, labelled].find(
    (some) => some.length > 0,
  );
  if (candidates === undefined) return undefined;
  const rank = ({ id }: Node) =>
    createHash("sha256").update(`${wish.affinity} ${id}`).digest("hex");
  const [chosen] = candidates
    .filter((node) => obstacleOf(node) === undefined)
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
  if (chosen !== undefined) return chosen.id === wish.ownId ? undefined : chosen;
  const reasons = candidates.map((node) => `${hostnameOf(node)} ${obstacleOf(node)}`);
  throw new ClusterError(
    "UNAVAILABLE",
    `no node with the label ${builderLabel}=true can build: ${reasons.join(", ")}. Mend that or label another node; after "skep node update --label-rm ${builderLabel} NODE", managers build themselves`,
  );
}

function obstacleOf({ status, spec, description }: Node): string | undefined {
  if (status?.state !== "READY_NODE") return "is not ready";
  if (spec?.availability === "DRAIN") return "is drained";
  return hasFeature(description, "build-nodes") ? undefined : "needs a newer version of Skep";
}
