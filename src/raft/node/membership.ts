import { ClusterError } from "../../base/errors.ts";
import type { ConfChangeType, ConfState } from "../core/types.ts";
import type { MemberChange } from "../storage/conf-change-codec.ts";
import { emptyConfState } from "../storage/memory-storage.ts";
import type { RaftMember, SnapshotInfo } from "../storage/snapshot-store.ts";

/** A learner becomes a voter once it is at most this many entries behind the commit index. */
const lagMax = 64;

/** What the leader knows about a member. */
export interface MemberProgress {
  /** The last log entry that the member is known to have ("matchIndex" in the Raft paper). */
  readonly match: number;
  /** Whether the member has answered since the last check of the quorum. */
  readonly recentActive: boolean;
  /** Whether the member has not yet applied the last snapshot that it was sent. */
  readonly isRestoring: boolean;
}

/** The members of the Raft group, as voters and learners, with their nodes and addresses. */
export class Membership {
  #confState: ConfState = emptyConfState;
  #members: ReadonlyMap<number, RaftMember> = new Map();

  get confState(): ConfState {
    return this.#confState;
  }

  /** Voters and learners by ascending raft id. */
  get members(): readonly RaftMember[] {
    return [...this.#members.values()].sort((a, b) => a.raftId - b.raftId);
  }

  /** The metadata of a snapshot of the current state. */
  infoAt(index: number, term: number): SnapshotInfo {
    return { index, term, confState: this.#confState, members: this.members };
  }

  get(raftId: number): RaftMember | undefined {
    return this.#members.get(raftId);
  }

  isVoter(raftId: number): boolean {
    const { voters, votersOutgoing } = this.#confState;
    return voters.includes(raftId) || votersOutgoing.includes(raftId);
  }

  /** Takes the membership from a snapshot. */
  restore({ confState, members }: Pick<SnapshotInfo, "confState" | "members">): void {
    this.#set(confState, new Map(members.map((member) => [member.raftId, member])));
  }

  /** Records an applied change; `confState` is the resulting configuration. */
  apply(change: MemberChange, confState: ConfState): void {
    const members = new Map(this.#members);
    for (const member of change.members) members.set(member.raftId, member);
    this.#set(confState, members);
  }

  /**
   * The members that the transport may connect to. A joining node is not a member until it has applied the log entry
   * that adds it. Until then it also uses `peers`, the members that it learned of when it joined.
   */
  transportMembers(self: number, peers: readonly RaftMember[]): RaftMember[] {
    const byId = new Map(this.members.map((member) => [member.raftId, member]));
    if (!byId.has(self)) for (const peer of peers) byId.set(peer.raftId, peer);
    return [...byId.values()];
  }

  #set(confState: ConfState, candidates: ReadonlyMap<number, RaftMember>): void {
    this.#confState = confState;
    const members = new Map<number, RaftMember>();
    for (const raftId of idsOf(confState)) {
      const member = candidates.get(raftId);
      if (member !== undefined) members.set(raftId, member);
    }
    this.#members = members;
  }
}

/** The member at the address where it is now. */
export function resolved(
  member: RaftMember,
  deps: { readonly resolveAddress?: ((member: RaftMember) => string) | undefined },
): RaftMember {
  return { ...member, address: deps.resolveAddress?.(member) ?? member.address };
}

/** Pure: the change that adds a member or updates its address. Returns undefined when nothing changes. */
export function planAdd(
  { confState, members }: Pick<SnapshotInfo, "confState" | "members">,
  member: RaftMember,
): MemberChange | undefined {
  const existing = members.find(({ raftId }) => raftId === member.raftId);
  if (existing === undefined || !idsOf(confState).has(member.raftId)) {
    return changeOf("CONF_ADD_LEARNER", member);
  }
  if (existing.address === member.address && existing.nodeId === member.nodeId) return undefined;
  return changeOf("CONF_UPDATE_NODE", member);
}

/** Pure: the change that makes a learner a voter. Returns undefined while no learner has caught up with the log. */
export function planPromotion(
  { confState, members }: Pick<SnapshotInfo, "confState" | "members">,
  commitIndex: number,
  progressOf: (raftId: number) => MemberProgress | undefined,
): MemberChange | undefined {
  if (confState.votersOutgoing.length > 0) return undefined;
  for (const raftId of confState.learners) {
    const member = members.find((candidate) => candidate.raftId === raftId);
    const progress = progressOf(raftId);
    if (member === undefined || progress === undefined || !progress.recentActive) continue;
    // A member that still restores a snapshot responds slowly, and would delay every commit as a voter.
    if (progress.isRestoring) continue;
    if (progress.match > 0 && progress.match + lagMax >= commitIndex) {
      return changeOf("CONF_ADD_NODE", member);
    }
  }
  return undefined;
}

/**
 * Pure: the change that removes a member. Returns undefined when it is not a member. Throws FAILED_PRECONDITION unless
 * a majority of the remaining voters can be reached.
 */
export function planRemoval(
  confState: ConfState,
  raftId: number,
  isReachable: (raftId: number) => boolean,
): MemberChange | undefined {
  if (!idsOf(confState).has(raftId)) return undefined;
  if (confState.voters.includes(raftId)) {
    const rest = confState.voters.filter((voter) => voter !== raftId);
    const reachable = rest.filter(isReachable).length;
    const quorum = Math.floor(rest.length / 2) + 1;
    if (rest.length === 0) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        "cannot remove the last manager of the cluster; promote another node first",
      );
    }
    if (reachable < quorum) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `cannot remove the manager: only ${reachable} of the ${rest.length} remaining managers can be reached and ${quorum} are needed; bring the others back first`,
      );
    }
  }
  return {
    changes: [{ type: "CONF_REMOVE_NODE", raftId }],
    transition: "TRANSITION_AUTO",
    members: [],
  };
}

function changeOf(type: ConfChangeType, member: RaftMember): MemberChange {
  const changes = [{ type, raftId: member.raftId }];
  return { changes, transition: "TRANSITION_AUTO", members: [member] };
}

function idsOf(confState: ConfState): Set<number> {
  const { voters, learners, votersOutgoing, learnersNext } = confState;
  return new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]);
}
