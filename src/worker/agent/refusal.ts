import { isClusterError } from "../../base/errors.ts";

/** Why a manager refuses this node. Its certificate has shown that it is one of the node's own cluster. */
export interface Refusal {
  readonly reason: string;
  /**
   * "removed": the cluster has recorded the node's removal. "copy": another machine is this node now. Other refusals
   * prove nothing about the node's tasks.
   */
  readonly kind: "removed" | "copy" | "other";
}

/** Pure: the refusal that has ended a session, if one has. A manager that merely does not know the node sends none. */
export function refusalIn(error: unknown): Refusal | undefined {
  if (!isClusterError(error, "PERMISSION_DENIED")) return undefined;
  const { refused, final, removed } = error.details;
  if (refused !== "node") return undefined;
  const kind = final === "yes" ? "copy" : removed === "yes" ? "removed" : "other";
  return { reason: error.message, kind };
}
