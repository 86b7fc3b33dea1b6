import { isDeepStrictEqual } from "node:util";
import { splitHostPort } from "../../base/ip.ts";
import type { ManagerStatus } from "../../gen/skep/ManagerStatus.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { RaftMember } from "../../gen/skep/RaftMember.ts";
import type { Reachability } from "../../gen/skep/Reachability.ts";

/** An action of the role manager. */
export type RoleAction =
  /** The node's next certificate is that of a manager. Then the node joins raft by itself. */
  | { readonly kind: "promote"; readonly nodeId: string }
  /** The node's next certificate is that of a worker. */
  | { readonly kind: "demote"; readonly nodeId: string }
  | { readonly kind: "removeMember"; readonly raftId: number }
  /** The leader itself must be demoted, so another leader must do it. */
  | { readonly kind: "transferLeadership" }
  | { readonly kind: "setStatus"; readonly nodeId: string; readonly status: ManagerStatus | null }
  /** The member was removed. Its raft id must never be used again. */
  | { readonly kind: "recordRemoved"; readonly raftId: number; readonly nodeId: string };

export interface RolesInput {
  readonly nodes: Iterable<Node>;
  readonly members: readonly RaftMember[];
  /** The members at the last call. */
  readonly membersBefore: readonly RaftMember[];
  /** Raft ids that are already recorded as removed. */
  readonly removed: ReadonlySet<number>;
  /** Raft ids of members without a vote. */
  readonly learners: readonly number[];
  readonly ownRaftId: number;
  readonly leaderId: number;
  readonly reachable: (raftId: number) => boolean;
}

/**
 * Plans how to change the current roles to the desired ones. A demoted manager first leaves raft and then gets a
 * worker's certificate. A promoted worker first gets a manager's certificate and then joins. Members whose node was
 * removed are removed too. A node that is promoted again after leaving raft needs no action here: it learns from its
 * session that its raft id was removed, and rejoins.
 */
export function planRoles(input: RolesInput): RoleAction[] {
  const nodes = [...input.nodes];
  const actions: RoleAction[] = planRemovalRecords(nodes, input);
  const memberOf = new Map(input.members.map((member) => [member.nodeId, member]));
  const nodeIds = new Set<string>();
  for (const node of nodes) {
    nodeIds.add(node.id);
    const member = memberOf.get(node.id);
    const desiredRole = node.spec?.desiredRole ?? node.role;
    if (desiredRole === "MANAGER" && node.role === "WORKER") {
      actions.push({ kind: "promote", nodeId: node.id });
    }
    if (desiredRole === "WORKER" && member !== undefined) actions.push(planRemoval(member, input));
    if (desiredRole === "WORKER" && node.role === "MANAGER" && member === undefined) {
      actions.push({ kind: "demote", nodeId: node.id });
    }
    const status = member === undefined ? null : statusOf(member, input);
    if (!isDeepStrictEqual(status, node.managerStatus)) {
      actions.push({ kind: "setStatus", nodeId: node.id, status });
    }
  }
  for (const member of input.members) {
    if (!nodeIds.has(member.nodeId)) actions.push(planRemoval(member, input));
  }
  return actions;
}

/**
 * The node with a new manager status. If its status has the IP address of the previous one, that changes too: the
 * leader's own session comes from the loopback address, so it never shows the new one.
 */
export function withManagerStatus(node: Node, managerStatus: ManagerStatus | null): Node {
  const [before, after] = [node.managerStatus, managerStatus].map(
    (status) => status?.addr && splitHostPort(status.addr, 0).host,
  );
  if (!after || !node.status || node.status.addr !== before) return { ...node, managerStatus };
  return { ...node, managerStatus, status: { ...node.status, addr: after } };
}

// These actions must run before a node's `managerStatus` is cleared, since that is how a later leader would learn that
// the id was a member.
function planRemovalRecords(
  nodes: readonly Node[],
  { members, membersBefore, removed }: RolesInput,
): RoleAction[] {
  const departed = new Map(membersBefore.map(({ raftId, nodeId }) => [raftId, nodeId]));
  for (const { id, managerStatus } of nodes) {
    if (managerStatus !== null) departed.set(managerStatus.raftId, id);
  }
  for (const { raftId } of members) departed.delete(raftId);
  return [...departed]
    .filter(([raftId]) => raftId !== 0 && !removed.has(raftId))
    .map(([raftId, nodeId]) => ({ kind: "recordRemoved", raftId, nodeId }));
}

function planRemoval({ raftId }: RaftMember, { ownRaftId }: RolesInput): RoleAction {
  return raftId === ownRaftId ? { kind: "transferLeadership" } : { kind: "removeMember", raftId };
}

function statusOf(member: RaftMember, input: RolesInput): ManagerStatus {
  return {
    raftId: member.raftId,
    addr: member.address,
    leader: member.raftId === input.leaderId,
    reachability: reachabilityOf(member, input),
  };
}

// Clients expect "reachable" managers to count for the quorum, which a learner does not.
function reachabilityOf(
  { raftId }: RaftMember,
  { learners, ownRaftId, reachable }: RolesInput,
): Reachability {
  if (raftId !== ownRaftId && !reachable(raftId)) return "UNREACHABLE";
  return learners.includes(raftId) ? "REACHABILITY_UNKNOWN" : "REACHABLE";
}
