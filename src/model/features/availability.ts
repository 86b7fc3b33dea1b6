import { because } from "../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { isManager } from "../node-role.ts";
import { type Feature, features, hasFeature } from "./features.ts";

/** The part of the store that decides which features are available. */
export interface FeatureView {
  cluster(): Cluster | undefined;
  all(table: "node"): Iterable<Node>;
}

/**
 * Whether all managers support the feature. A feature that is already in use needs no check, because a node without it
 * cannot be a manager. A manager that is still joining has no description yet, and is ignored.
 */
export function isFeatureAvailable(view: FeatureView, feature: Feature): boolean {
  return view.cluster()?.features.includes(feature) || managersWithout(view, feature).length === 0;
}

/**
 * Throws FAILED_PRECONDITION with the names of the managers that lack the feature. `subject` is what needs it, such as
 * "service db".
 */
export function requireFeature(view: FeatureView, feature: Feature, subject: string): void {
  if (isFeatureAvailable(view, feature)) return;
  requireFeatureOnNodes(managersWithout(view, feature), feature, subject);
}

/** Like `requireFeature`, for the given nodes of any role. */
export function requireFeatureOnNodes(
  nodes: Iterable<Node>,
  feature: Feature,
  subject: string,
): void {
  const old = [...nodes].filter((node) => lacks(node, feature));
  if (old.length === 0) return;
  const names = old.map((node) => node.description?.hostname || node.id);
  const listed = names.sort((a, b) => a.localeCompare(b)).join(", ");
  const role = old.every(isManager) ? "manager" : "node";
  const [who, them] =
    old.length === 1 ? [`${role} ${listed} runs`, "it"] : [`${role}s ${listed} run`, "them"];
  const { title, since } = features[feature];
  throw new ClusterError(
    "FAILED_PRECONDITION",
    `${subject}: ${who} a version of Skep without ${title}: upgrade ${them} to ${since} or later first`,
    feature === "releases" ? because("no-releases") : {},
  );
}

function managersWithout(view: FeatureView, feature: Feature): Node[] {
  return [...view.all("node")].filter((node) => isManager(node) && lacks(node, feature));
}

function lacks({ description }: Node, feature: Feature): boolean {
  return description !== null && !hasFeature(description, feature);
}
