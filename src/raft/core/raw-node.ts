import { assert } from "../../base/assert.ts";
import { changeConfig } from "./confchange/changer.ts";
import { confStateOf } from "./confchange/member-config.ts";
import type { RaftConfig, RaftDeps } from "./config.ts";
import { hup } from "./election.ts";
import {
  acknowledgeOwn,
  afterApply,
  afterConfigChange,
  propose,
  transferLeader,
} from "./leader.ts";
import { leaderReadIndex } from "./leader-reads.ts";
import { Raft } from "./raft.ts";
import { flush } from "./replicate.ts";
import { type RaftStatus, statusOf } from "./status.ts";
import { step, tick } from "./step.ts";
import {
  type ConfChange,
  type ConfState,
  type HardState,
  type Message,
  makeMessage,
  type ProposeOutcome,
  type Ready,
  type SoftState,
} from "./types.ts";

/** The interface of the Raft core. Callers feed it events and carry out each Ready; README.md describes the loop. */
export class RawNode {
  readonly #raft: Raft;
  #sequence = 0;
  #hardState: HardState;
  #softState: SoftState;
  /** This member's votes for itself. They count once the Ready that contains them is durable. */
  #ownVotes: { readonly sequence: number; readonly messages: readonly Message[] }[] = [];
  #durableSequence = 0;

  /** Throws INVALID_ARGUMENT for settings that are out of range. */
  constructor(config: RaftConfig, deps: RaftDeps) {
    this.#raft = new Raft(config, deps);
    this.#hardState = this.#currentHardState();
    this.#softState = this.#currentSoftState();
  }

  /** Advances the member's clock by one tick. A `weight` below 1 stretches all timeouts, but delays no heartbeat. */
  tick(weight = 1): void {
    tick(this.#raft, weight);
  }

  /** Handles a message from another member. Messages to others are ignored. */
  step(message: Message): void {
    if (message.to !== this.#raft.id || message.from === this.#raft.id) return;
    step(this.#raft, message);
  }

  /** Starts an election, beginning with a pre-vote. */
  campaign(): void {
    hup(this.#raft, "pre-vote");
  }

  /** Proposes an entry. Only the leader accepts proposals. */
  propose(data: Uint8Array): ProposeOutcome {
    return propose(this.#raft, "normal", data);
  }

  /** Proposes a configuration change, encoded for `decodeConfChange`. Only the leader accepts proposals. */
  proposeConfChange(data: Uint8Array): ProposeOutcome {
    return propose(this.#raft, "conf-change", data);
  }

  /**
   * Applies the conf-change entry at `index`. Callers must apply it in log order. An entry that a snapshot already
   * covers has no effect.
   */
  applyConfChange(change: ConfChange, index: number): ConfState {
    const raft = this.#raft;
    const { config } = raft.tracker;
    if (index <= raft.configIndex) return confStateOf(config);
    const confState = raft.switchConfig(changeConfig(config, change), index);
    if (raft.role === "leader") afterConfigChange(raft);
    return confState;
  }

  /**
   * Requests a read index. A later Ready contains the answer in `readStates` or `failedReads`; a lost message gets no
   * answer. Returns false when no leader is known.
   */
  readIndex(context: Uint8Array): boolean {
    const raft = this.#raft;
    if (raft.role === "leader") {
      leaderReadIndex(raft, { from: raft.id, context });
      return true;
    }
    if (raft.leaderId === 0) return false;
    raft.send(makeMessage("MsgReadIndex", raft.leaderId, { context }));
    return true;
  }

  /**
   * Transfers leadership to the voter `to`. The leader gives up after an election timeout. Returns false if `to` cannot
   * lead.
   */
  transferLeader(to: number): boolean {
    return transferLeader(this.#raft, to);
  }

  /** Makes a follower vote for others immediately. For callers that know that the leader has stopped. */
  forgetLeader(): void {
    if (this.#raft.role === "follower") this.#raft.leaderId = 0;
  }

  /** Reports that messages to `id` were lost. */
  reportUnreachable(id: number): void {
    const progress = this.#raft.tracker.progress.get(id);
    if (this.#raft.role === "leader" && progress?.state === "replicate") progress.becomeProbe();
  }

  /** Reports whether the snapshot of a MsgSnap to `id` was delivered. */
  reportSnapshot(id: number, ok: boolean): void {
    const progress = this.#raft.tracker.progress.get(id);
    if (this.#raft.role !== "leader" || progress?.state !== "snapshot") return;
    if (!ok) progress.pendingSnapshot = 0;
    progress.becomeProbe();
    // If the snapshot arrived, the follower's response resumes replication; otherwise its next heartbeat response does.
    progress.paused = true;
  }

  status(): RaftStatus {
    return statusOf(this.#raft);
  }

  /** Whether `ready` has work for the caller. */
  hasReady(): boolean {
    const raft = this.#raft;
    return (
      raft.appendWanted ||
      raft.heartbeatWanted ||
      raft.messages.length > 0 ||
      raft.messagesAfterPersist.length > 0 ||
      raft.readStates.length > 0 ||
      raft.failedReads.length > 0 ||
      raft.log.unstable.hasWork() ||
      raft.log.hasCommitted() ||
      !sameHardState(this.#hardState, this.#currentHardState()) ||
      !sameSoftState(this.#softState, this.#currentSoftState())
    );
  }

  /** Returns the pending work. Each piece of work is returned once. */
  ready(): Ready {
    const raft = this.#raft;
    flush(raft);
    this.#sequence += 1;
    const { entries, snapshot } = raft.log.unstable.handOut(this.#sequence);
    const before = this.#hardState;
    const hardState = this.#currentHardState();
    const hasHardState = !sameHardState(before, hardState);
    this.#hardState = hardState;
    const softState = this.#currentSoftState();
    const hasSoftState = !sameSoftState(this.#softState, softState);
    this.#softState = softState;
    const own = raft.messagesAfterPersist.filter((message) => message.to === raft.id);
    if (own.length > 0) this.#ownVotes.push({ sequence: this.#sequence, messages: own });
    const ready: Ready = {
      sequence: this.#sequence,
      hardState: hasHardState ? hardState : undefined,
      softState: hasSoftState ? softState : undefined,
      snapshot,
      entries,
      mustSync:
        entries.length > 0 ||
        snapshot !== undefined ||
        before.term !== hardState.term ||
        before.vote !== hardState.vote,
      messages: raft.messages,
      messagesAfterPersist: raft.messagesAfterPersist.filter((message) => message.to !== raft.id),
      committedEntries: raft.log.handOutCommitted(),
      readStates: raft.readStates,
      failedReads: raft.failedReads,
    };
    raft.messages = [];
    raft.messagesAfterPersist = [];
    raft.readStates = [];
    raft.failedReads = [];
    return ready;
  }

  /** Reports that `ready` and all earlier Readies are durable, and that Storage includes them. */
  advanceAppend(ready: Ready): void {
    const { sequence } = ready;
    assert(
      sequence > this.#durableSequence && sequence <= this.#sequence,
      `ready ${sequence} was acknowledged out of order`,
    );
    this.#durableSequence = sequence;
    const raft = this.#raft;
    raft.log.unstable.acknowledge(sequence);
    while ((this.#ownVotes[0]?.sequence ?? Number.POSITIVE_INFINITY) <= sequence) {
      for (const message of this.#ownVotes.shift()?.messages ?? []) step(raft, message);
    }
    if (raft.role === "leader") acknowledgeOwn(raft);
  }

  /** Reports that the state machine has applied everything up to `index`, from entries or a snapshot. */
  advanceApply(index: number): void {
    this.#raft.log.appliedTo(index);
    if (this.#raft.role === "leader") afterApply(this.#raft);
  }

  /** Reports a Ready as durable and applied, for callers that handle one Ready at a time. */
  advance(ready: Ready): void {
    this.advanceAppend(ready);
    const index = ready.committedEntries.at(-1)?.index ?? ready.snapshot?.index;
    if (index !== undefined) this.advanceApply(index);
  }

  #currentHardState(): HardState {
    const { term, vote, log } = this.#raft;
    return { term, vote, commit: log.committed };
  }

  #currentSoftState(): SoftState {
    return { leaderId: this.#raft.leaderId, role: this.#raft.role };
  }
}

function sameHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}

function sameSoftState(a: SoftState, b: SoftState): boolean {
  return a.leaderId === b.leaderId && a.role === b.role;
}
