import type { Clock } from "../../../base/clock.ts";
import type { Message, SoftState } from "../../core/types.ts";
import type { RaftNodeOptions } from "../raft-node-options.ts";
import { patienceFor, patienceMax } from "./election-timeout.ts";
import { LostTerms, type LostTermsDeps } from "./lost-terms.ts";
import { OwnDelays } from "./own-delays.ts";
import { RecentDelays } from "./recent-delays.ts";

/** Stretches a member's timeouts while it or its leader is often late (decision 0199). */
export class Patience {
  readonly own: OwnDelays;
  readonly lostTerms: LostTerms;
  readonly #baseMs: number;
  readonly #clock: Clock;
  /** Waits for the next heartbeat of one leader, and for votes that did not come in time. */
  readonly #waits: RecentDelays;
  readonly #voters: () => readonly number[];
  #soft: SoftState = { leaderId: 0, role: "follower" };
  #factor = 1;
  #heartbeat = { term: 0, atMs: 0 };
  #candidateSinceMs: number | undefined;
  #tickedAtMs: number | undefined;
  #stretchedMs = 0;

  constructor(
    { raftId, tickMs, electionTicks }: RaftNodeOptions,
    deps: Omit<LostTermsDeps, "own">,
  ) {
    this.#baseMs = tickMs * electionTicks;
    this.#clock = deps.clock;
    this.#voters = deps.voters;
    this.#waits = new RecentDelays(deps.clock);
    this.own = new OwnDelays(tickMs, deps.clock);
    this.lostTerms = new LostTerms(raftId, this.#baseMs, { ...deps, own: this.own });
  }

  /** How many times longer than usual the timeouts are. */
  get factor(): number {
    return this.#factor;
  }

  /** How much the next tick counts. A slow member stays connected, so there is no patience with one that does not. */
  tickWeight(isConnected: (raftId: number) => boolean): number {
    const { role, leaderId } = this.#soft;
    if (role !== "leader") return leaderId === 0 || isConnected(leaderId) ? 1 / this.#factor : 1;
    const voters = this.#voters();
    // A leader that is cut off makes up for its patience, because its clients wait until it steps down.
    return voters.filter(isConnected).length > voters.length / 2 ? 1 / this.#factor : this.#factor;
  }

  /** The time for deadlines. It runs slower by the factor, and a pause counts as one election timeout at most. */
  monotonic(): number {
    return this.#stretchedMs + Math.min(this.#sinceTickMs(), this.#baseMs) / this.#factor;
  }

  /** The arguments describe the writes of the log; see `OwnDelays.tick`. */
  tick(pendingMs: number, blockedMs: number): void {
    this.own.tick(this.#sinceTickMs(), pendingMs, blockedMs);
    this.#stretchedMs = this.monotonic();
    this.#tickedAtMs = this.#clock.monotonic();
    this.lostTerms.tick();
    const delays = [this.own.starved, this.own.disk, this.#waits].map((kind) => kind.within());
    this.#factor = patienceFor(this.#baseMs, delays, this.lostTerms.list());
  }

  received(message: Message): void {
    this.lostTerms.received(message);
    const { type, term } = message;
    if (type !== "MsgHeartbeat" || term < this.#heartbeat.term) return;
    const atMs = this.#clock.monotonic();
    const waitedMs = atMs - this.#heartbeat.atMs;
    // A leader that has crashed never sends in the same term again.
    const isSameLeader = term === this.#heartbeat.term;
    if (isSameLeader && waitedMs <= 2 * patienceMax * this.#baseMs) this.#waits.add(waitedMs);
    this.#heartbeat = { term, atMs };
  }

  changed(soft: SoftState, term: number): void {
    this.#soft = soft;
    this.lostTerms.changed(soft, term);
    const nowMs = this.#clock.monotonic();
    const waitedMs = nowMs - (this.#candidateSinceMs ?? nowMs);
    if (soft.role === "pre-candidate" && waitedMs >= this.#baseMs) this.#waits.add(waitedMs);
    this.#candidateSinceMs = soft.role === "candidate" ? nowMs : undefined;
  }

  #sinceTickMs(): number {
    return this.#tickedAtMs === undefined ? 0 : this.#clock.monotonic() - this.#tickedAtMs;
  }
}
