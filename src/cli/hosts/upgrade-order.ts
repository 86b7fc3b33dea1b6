import { sshIn } from "../../api/syntax/ssh-label.ts";

// The decisions of `node upgrade`. All functions are pure.
import type { NodeJson } from "../../api/wire/node.ts";
import { hostText } from "./host-flags.ts";
import { isOlder, nodeVersion } from "./versions.ts";

export function nameOf({ Description, ID }: NodeJson): string {
  return Description.Hostname ?? ID;
}

/** Whether the node takes tasks and, as a manager, has its vote. */
export function isWorking({ Status, Spec, ManagerStatus }: NodeJson): boolean {
  const hasVote = Spec.Role !== "manager" || ManagerStatus?.Reachability === "reachable";
  return Status.State === "ready" && hasVote;
}

/** The address in the node's label, or else its IP address with the login of the context. */
export function sshAddressOf(
  { Spec, Status }: NodeJson,
  login: { readonly user?: string | undefined; readonly port?: string | undefined },
): string {
  const { user, port } = login;
  const guess = hostText({ kind: "ssh", host: Status.Addr ?? "", user, port, path: undefined });
  return sshIn(Spec.Labels) ?? guess;
}

/** Which of the `waiting` nodes comes next: the managers with the leader last, and then the workers. */
export function nextNode(
  nodes: readonly NodeJson[],
  waiting: readonly string[],
): NodeJson | undefined {
  const rank = ({ Spec, ManagerStatus }: NodeJson): number =>
    Spec.Role === "manager" ? Number(ManagerStatus?.Leader === true) : 2;
  return nodes
    .filter(({ ID }) => waiting.includes(ID))
    .sort(
      (a, b) => rank(a) - rank(b) || nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }),
    )[0];
}

/** Why the daemon of `node` must not be replaced now. */
export function restartProblem(node: NodeJson, nodes: readonly NodeJson[]): string | undefined {
  if (node.Spec.Role !== "manager") return undefined;
  const missing = nodes.find(
    (other) => other.ID !== node.ID && other.Spec.Role === "manager" && !isWorking(other),
  );
  if (missing === undefined) return undefined;
  return `the manager ${nameOf(missing)} does not work, so a restart of this one could cost the quorum.\nStart that manager, or demote it.`;
}

/** Why `node` must not get `version`, when only the nodes `chosen` do. */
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
  return `workers come after the managers, and ${nameOf(old)} has ${nodeVersion(old)}.\nName that host too.`;
}

/** The rows of a table that says how things stand. */
export function standingRows(nodes: readonly NodeJson[]): string[][] {
  return nodes
    .map((node) => [
      nameOf(node),
      node.ManagerStatus?.Leader === true ? "leader" : (node.Spec.Role ?? ""),
      nodeVersion(node),
      node.Status.State === "ready" && !isWorking(node) ? "unreachable" : (node.Status.State ?? ""),
    ])
    .sort(([a = ""], [b = ""]) => a.localeCompare(b, "en", { numeric: true }));
}
