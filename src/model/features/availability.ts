import { ClusterError } from "../../base/errors.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { type Feature, features, hasFeature } from "./features.ts";

/** The part of the store that decides which features are available. */
export interface FeatureView {
  cluster(): Cluster | undefined;
  all(table: "node"): Iterable<Node>;
}

/**
 * Whether all managers have the feature. For a feature in use this needs no look at the nodes, because no node becomes
 * a manager without it.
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
  const names = managersWithout(view, feature)
    .map(nameOf)
    .sort((a, b) => a.localeCompare(b));
  const { title, since } = features[feature];
  const [who, them] =
    names.length === 1
      ? [`manager ${names[0]} runs`, "it"]
      : [`managers ${names.join(", ")} run`, "them"];
  throw new ClusterError(
    "FAILED_PRECONDITION",
    `${subject}: ${who} a version of Skep without ${title}: upgrade ${them} to ${since} or later first`,
  );
}

/** A manager that is still joining has no description, and does not count. */
function managersWithout(view: FeatureView, feature: Feature): Node[] {
  const found: Node[] = [];
  for (const node of view.all("node")) {
    const isManager = node.role === "MANAGER" || node.spec?.desiredRole === "MANAGER";
    if (isManager && node.description && !hasFeature(node.description, feature)) found.push(node);
  }
  return found;
}

function nameOf(node: Node): string {
  return node.description?.hostname || node.id;
}
