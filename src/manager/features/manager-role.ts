import { failedPrecondition } from "../../base/errors.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { describeFeatures, hasFeature } from "../../model/features/features.ts";

// A manager without a feature in use would skip the log entries that it cannot read, and lead with the rest.

/** Throws FAILED_PRECONDITION if the node's version lacks a feature that the cluster uses. */
export function checkPromotion(cluster: Cluster | undefined, node: Node): void {
  const reason = obstacleOf(cluster, node);
  if (reason === undefined) return;
  const name = node.description?.hostname || node.id;
  throw failedPrecondition(`node ${name} cannot be a manager: ${reason}`);
}

/**
 * Demotes a manager that has just reported such a version, and says why in its status. It may have been downgraded
 * before it learnt of the feature, so its own data could not stop it. Other nodes stay as they are.
 */
export function demotedIfTooOld(cluster: Cluster | undefined, node: Node): Node {
  if (node.spec?.desiredRole !== "MANAGER" || node.status === null) return node;
  const reason = obstacleOf(cluster, node);
  if (reason === undefined) return node;
  return {
    ...node,
    spec: { ...node.spec, desiredRole: "WORKER" },
    specVersion: null,
    status: { ...node.status, message: `the node was demoted: ${reason}` },
  };
}

function obstacleOf(cluster: Cluster | undefined, { description }: Node): string | undefined {
  if (description === null) return undefined;
  const missing = (cluster?.features ?? []).filter((name) => !hasFeature(description, name));
  if (missing.length === 0) return undefined;
  return `the swarm uses ${describeFeatures(missing)}, which the node's version of Skep lacks; upgrade it, then promote it`;
}
