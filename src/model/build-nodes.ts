import { createHash } from "node:crypto";
import { ClusterError } from "../base/errors.ts";
import type { Node } from "../gen/skep/Node.ts";
import { hostnameOf } from "./volumes/copies.ts";

/** With the value "true", managers send the builds of `skep build` and `skep deploy` to this node. */
export const builderLabel = "skep.builder";

export function isBuildNode(node: Node | undefined): boolean {
  return node?.spec?.annotations?.labels[builderLabel] === "true";
}

export interface BuildNodeCriteria {
  /** The node id of the manager that received the request. */
  readonly ownId: string;
  /** Builds with the same affinity key go to the same node, which has their cache. */
  readonly affinity: string;
  /** Whether the node has the image's architecture. Nodes of other architectures are the last resort. */
  fits(node: Node): boolean;
  /** Whether a node without the label may build, if neither this manager nor a node with the label fits. */
  isAllowedAsFallback?(node: Node): boolean;
}

/** Chooses the node for a build; undefined means this manager. Throws UNAVAILABLE if no labelled node can build. */
export function chooseBuildNode(
  nodes: readonly Node[],
  criteria: BuildNodeCriteria,
): Node | undefined {
  const labelled = nodes.filter(isBuildNode);
  const defaultBuilders =
    labelled.length > 0 ? labelled : nodes.filter(({ id }) => id === criteria.ownId);
  const canBeFallback = (node: Node) =>
    criteria.fits(node) && criteria.isAllowedAsFallback?.(node) && !blockerOf(node);
  const fallbacks = defaultBuilders.some(criteria.fits) ? [] : nodes.filter(canBeFallback);
  const groupsByPreference = [labelled.filter(criteria.fits), fallbacks, labelled];
  const candidates = groupsByPreference.find((group) => group.length > 0);
  if (candidates === undefined) return undefined;
  // Rendezvous hashing keeps the choice stable when other nodes come and go.
  const rank = ({ id }: Node) =>
    createHash("sha256").update(`${criteria.affinity} ${id}`).digest("hex");
  const [chosen] = candidates
    .filter((node) => blockerOf(node) === undefined)
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
  if (chosen !== undefined) return chosen.id === criteria.ownId ? undefined : chosen;
  const reasons = candidates.map((node) => `${hostnameOf(node)} ${blockerOf(node)}`);
  throw new ClusterError(
    "UNAVAILABLE",
    `no node with the label ${builderLabel}=true can build: ${reasons.join(", ")}. Fix that or label another node; after "skep node update --label-rm ${builderLabel} NODE", managers build themselves`,
  );
}

function blockerOf({ status, spec }: Node): string | undefined {
  if (status?.state !== "READY_NODE") return "is not ready";
  return spec?.availability === "DRAIN" ? "is drained" : undefined;
}
