import type { RawNode } from "../core/raw-node.ts";
import type { RaftStatus } from "../core/status.ts";
import type { ConfState } from "../core/types.ts";

/**
 * Ticks between the campaigns of two members. The first election is over by then, so the second member need not
 * campaign.
 */
const ticksApart = 3;
/** Maximum number of members that others wait for. With more, an election timeout would be as fast. */
const rankMax = 3;
/** Number of attempts. After that the normal election timeout applies, because too few members are available. */
const attemptsMax = 5;

/** The methods of the core that this class needs. */
export interface FailoverCore extends Pick<RawNode, "campaign" | "forgetLeader" | "tick"> {
  status(): Pick<RaftStatus, "id" | "role" | "term" | "leaderId" | "isRefused"> & {
    readonly confState: Pick<ConfState, "voters">;
  };
}

/**
 * Starts an election as soon as the leader's process has stopped, which its peers notice because its port refuses
 * connections. This is faster than an election timeout.
 *
 * The follower forgets its leader, so that it can vote for others. All voters notice at about the same time, so they
 * campaign one after another, by ascending id. They repeat that until there is a leader, because other members may not
 * have noticed yet, may have a longer log, or may have split their votes. If the leader is still alive, its next
 * heartbeat ends the campaign.
 */
export class LeaderFailover {
  readonly #raw: FailoverCore;
  /** Ticks until this member campaigns. */
  #wait: number | undefined;
  #term = 0;
  /** The number of voters that campaign before this one. */
  #rank = 0;
  #attempts = 0;

  constructor(raw: FailoverCore) {
    this.#raw = raw;
  }

  /** Reports that the process of a member has stopped. */
  memberStopped(raftId: number): void {
    const { id, role, term, leaderId, confState } = this.#raw.status();
    if (role !== "follower" || leaderId !== raftId) return;
    this.#raw.forgetLeader();
    this.#term = term;
    const rank = confState.voters.filter((voter) => voter !== raftId && voter < id).length;
    this.#rank = Math.min(rank, rankMax);
    this.#wait = 1 + ticksApart * this.#rank;
    this.#attempts = attemptsMax;
  }

  /** Advances the core's clock by one tick, and campaigns when it is this member's turn, whatever the `weight`. */
  tick(weight = 1): void {
    this.#raw.tick(weight);
    if (this.#wait === undefined) return;
    const { role, term, leaderId, isRefused } = this.#raw.status();
    // Another member campaigns. A campaign now could prevent its victory.
    if (term !== this.#term && role === "follower") this.#wait = this.#nextWait() + 1;
    this.#term = term;
    this.#attempts = role === "leader" || leaderId !== 0 ? 0 : this.#attempts;
    this.#wait = this.#attempts === 0 ? undefined : this.#wait - 1;
    if (this.#wait !== 0) return;
    // Votes may take longer on slow disks, so a candidate keeps waiting for them unless one was refused.
    if (role !== "candidate" || isRefused) this.#raw.campaign();
    this.#attempts -= 1;
    this.#wait = this.#nextWait();
  }

  // If two members campaigned at the same time, their next attempts are apart.
  #nextWait(): number {
    return ticksApart * (2 + this.#rank);
  }
}
