import type { Clock } from "../../../base/clock.ts";
import type { Logger } from "../../../base/log.ts";
import type { SoftState } from "../../core/types.ts";
import {
  type Delay,
  type DelayReport,
  type LostTerm,
  lostTermsMax,
  type ReportingMessage,
} from "../../transport/delay-report.ts";
import { causeOfLoss } from "./election-timeout.ts";
import type { OwnDelays } from "./own-delays.ts";
import { RecentDelays } from "./recent-delays.ts";

/** How long members remember a lost term. */
export const lostTermMs = 10 * 60_000;
/** What has happened this long before the loss of a term may be its cause. */
const causeMs = 5_000;
/** A member reports to each peer at most this often. */
const reportEveryMs = 1_000;

export interface LostTermsDeps {
  readonly own: OwnDelays;
  readonly voters: () => readonly number[];
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The terms whose leaders were replaced although they were running. Only the former leader can tell that, so a crash
 * never counts. Members pass the list on with their heartbeats, which needs neither a commit nor a stable leader.
 */
export class LostTerms {
  readonly #raftId: number;
  readonly #baseMs: number;
  readonly #deps: LostTermsDeps;
  readonly #silences: RecentDelays;
  /** By raft id: when this member last reported, what the peer has reported, and when its process was seen gone. */
  readonly #reportedAtMs = new Map<number, number>();
  readonly #reports = new Map<number, DelayReport>();
  readonly #goneAtMs = new Map<number, number>();
  #terms: (Delay & { readonly term: number; readonly atMs: number })[] = [];
  #heardAtMs: number | undefined;
  /** The term that this member leads, unless it is handing over. */
  #ledTerm: number | undefined;
  #loss: { readonly term: number; readonly atMs: number; judgeAtMs?: number } | undefined;

  constructor(raftId: number, baseMs: number, deps: LostTermsDeps) {
    this.#raftId = raftId;
    this.#baseMs = baseMs;
    this.#deps = deps;
    this.#silences = new RecentDelays(deps.clock);
  }

  /** Oldest first. */
  list(): LostTerm[] {
    const nowMs = this.#deps.clock.monotonic();
    return this.#terms
      .filter(({ atMs }) => nowMs - atMs < lostTermMs)
      .map(({ atMs, ...lost }) => ({ ...lost, ageMs: Math.ceil(nowMs - atMs) }));
  }

  changed({ role, leaderId }: SoftState, term: number): void {
    const nowMs = this.#deps.clock.monotonic();
    if (this.#ledTerm !== undefined && role !== "leader") {
      this.#judge();
      this.#reports.clear();
      this.#loss = { term: this.#ledTerm, atMs: nowMs };
    }
    this.#ledTerm = role === "leader" ? term : undefined;
    // By then the outage is over, and the others have reported their delays.
    if (this.#loss && leaderId !== 0) this.#loss.judgeAtMs ??= nowMs + reportEveryMs;
  }

  memberGone(raftId: number): void {
    this.#goneAtMs.set(raftId, this.#deps.clock.monotonic());
  }

  received({ from, report }: ReportingMessage): void {
    const nowMs = this.#deps.clock.monotonic();
    this.#silences.add(nowMs - (this.#heardAtMs ?? nowMs));
    this.#heardAtMs = nowMs;
    if (report === undefined) return;
    if (this.#deps.voters().includes(from)) this.#reports.set(from, report);
    for (const lost of report.lostTerms) this.#add(lost);
  }

  /** Returns the message to send, which may have gained a report. */
  sending(message: ReportingMessage): ReportingMessage {
    const { type, to } = message;
    if (type === "MsgTimeoutNow") this.#ledTerm = undefined;
    if (type !== "MsgHeartbeat" && type !== "MsgHeartbeatResp") return message;
    const nowMs = this.#deps.clock.monotonic();
    if (nowMs - (this.#reportedAtMs.get(to) ?? -Infinity) < reportEveryMs) return message;
    const report = { ...this.#deps.own.longestWithin(2 * causeMs), lostTerms: this.list() };
    if (report.starvedMs + report.diskMs + report.lostTerms.length === 0) return message;
    this.#reportedAtMs.set(to, nowMs);
    return { ...message, report };
  }

  tick(): void {
    if (this.#deps.clock.monotonic() >= (this.#loss?.judgeAtMs ?? Infinity)) this.#judge();
  }

  #judge(): void {
    if (this.#loss === undefined) return;
    const { own, voters, clock, log } = this.#deps;
    const { term, atMs } = this.#loss;
    this.#loss = undefined;
    // A leader also steps down when it is removed, or when the others crash or restart.
    const running = voters().filter((id) => (this.#goneAtMs.get(id) ?? -Infinity) < atMs - causeMs);
    if (!running.includes(this.#raftId) || running.length <= voters().length / 2) return;
    const ageMs = clock.monotonic() - atMs;
    const reports = [[this.#raftId, own.longestWithin(ageMs + causeMs)] as const, ...this.#reports];
    const delays = reports.flatMap(([raftId, { starvedMs, diskMs }]): Delay[] => [
      { raftId, cause: "starved", delayMs: starvedMs },
      { raftId, cause: "disk", delayMs: diskMs },
    ]);
    const delayMs = this.#silences.longestWithin(ageMs + causeMs);
    const silence = { raftId: this.#raftId, cause: "link", delayMs } as const;
    const delay = causeOfLoss(this.#baseMs, silence, delays);
    log.warn({ term, ...delay }, "this manager lost the leadership while it was running");
    this.#add({ ...delay, term, ageMs });
  }

  #add({ ageMs, ...lost }: LostTerm): void {
    if (this.#terms.some(({ term }) => term === lost.term)) return;
    this.#terms = [...this.#terms, { ...lost, atMs: this.#deps.clock.monotonic() - ageMs }]
      .sort((a, b) => a.term - b.term)
      .slice(-lostTermsMax);
  }
}
