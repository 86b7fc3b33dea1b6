import { sshIn } from "../../api/syntax/ssh-label.ts";
// The decisions of `node upgrade`. All functions are pure.
import type { NodeJson } from "../../api/wire/node.ts";
import { compareNames } from "../../base/lists.ts";
import { isOlder, parseSkepVersion } from "../../base/version-skew.ts";
import { hostText } from "./host-flags.ts";
import { nodeVersion } from "./versions.ts";

export function nodeDisplayName({ Description, ID }: NodeJson): string {
  return Description.Hostname ?? ID;
}

/** Whether the node is ready and, if it is a manager, reachable in Raft. */
export function isNodeHealthy({ Status, Spec, ManagerStatus }: NodeJson): boolean {
  const isUnreachableManager =
    Spec.Role === "manager" && ManagerStatus?.Reachability !== "reachable";
  return Status.State === "ready" && !isUnreachableManager;
}

/** The ssh address from the node's label, or else its IP address with the context's ssh user and port. */
export function sshAddressOf(
  { Spec, Status }: NodeJson,
  login: { readonly user?: string | undefined; readonly port?: string | undefined },
): string {
  const { user, port } = login;
  const guess = hostText({ kind: "ssh", host: Status.Addr ?? "", user, port, path: undefined });
  return sshIn(Spec.Labels) ?? guess;
}

/** Picks the next of the `waiting` nodes: followers first, then the leader, then workers. */
export function nextNode(
  nodes: readonly NodeJson[],
  waiting: readonly string[],
): NodeJson | undefined {
  const rank = ({ Spec, ManagerStatus }: NodeJson): number => {
    if (Spec.Role !== "manager") return 2;
    return ManagerStatus?.Leader === true ? 1 : 0;
  };
  return nodes
    .filter(({ ID }) => waiting.includes(ID))
    .sort((a, b) => rank(a) - rank(b) || compareNames(nodeDisplayName(a), nodeDisplayName(b)))[0];
}

/** Returns a message if restarting this manager's daemon could break quorum. */
export function restartProblem(node: NodeJson, nodes: readonly NodeJson[]): string | undefined {
  if (node.Spec.Role !== "manager") return undefined;
  const missing = nodes.find(
    (other) => other.ID !== node.ID && other.Spec.Role === "manager" && !isNodeHealthy(other),
  );
  if (missing === undefined) return undefined;
  return `the manager ${nodeDisplayName(missing)} does not work, so a restart of this one could cost the quorum.\nStart that manager, or demote it.`;
}

/**
 * Returns a message if upgrading `node` is unsafe, given that only the `chosen` nodes are upgraded. Managers must go
 * before workers.
 */
export function orderProblem(
  node: NodeJson,
  nodes: readonly NodeJson[],
  chosen: readonly string[],
  version: string,
): string | undefined {
  if (node.Spec.Role === "manager") return restartProblem(node, nodes);
  const old = nodes.find(
    (other) =>
      other.Spec.Role === "manager" &&
      isOlder(nodeVersion(other), version) &&
      !chosen.includes(other.ID),
  );
  if (old === undefined) return undefined;
  return `workers come after the managers, and ${nodeDisplayName(old)} has ${nodeVersion(old)}.\nName that host too.`;
}

/** The rows of the node status table. */
export function nodeStatusRows(nodes: readonly NodeJson[]): string[][] {
  return nodes
    .map((node) => [
      nodeDisplayName(node),
      node.ManagerStatus?.Leader === true ? "leader" : (node.Spec.Role ?? ""),
      parseSkepVersion(node.Description.Engine.EngineVersion) ?? "unknown",
      node.Status.State === "ready" && !isNodeHealthy(node)
        ? "unreachable"
        : (node.Status.State ?? ""),
    ])
    .sort(([a = ""], [b = ""]) => compareNames(a, b));
}
