import { isClusterError } from "../../base/errors.ts";

/** Why a manager refuses this node. The manager's certificate has proven that it belongs to the node's cluster. */
export interface Refusal {
  readonly reason: string;
  /**
   * "removed": the cluster has recorded the node's removal. "copy": this machine is a clone, and another machine holds
   * its node identity. Other refusals imply nothing about the node's tasks.
   */
  readonly kind: "removed" | "copy" | "other";
  /** For a copy: the IP address of the other machine, if the manager has named it. */
  readonly original?: string;
}

/** Extracts the refusal from a session error, if any. A manager that merely does not know the node sends no refusal. */
export function refusalIn(error: unknown): Refusal | undefined {
  if (!isClusterError(error, "PERMISSION_DENIED")) return undefined;
  const { refused, final, removed, original } = error.details;
  if (refused !== "node") return undefined;
  const reason = error.message;
  if (final === "yes") return { reason, kind: "copy", ...(original && { original }) };
  return { reason, kind: removed === "yes" ? "removed" : "other" };
}
