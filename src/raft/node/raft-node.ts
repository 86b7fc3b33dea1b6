import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { RawNode } from "../core/raw-node.ts";
import type { Entry, Message, Ready, SnapshotMetadata } from "../core/types.ts";
import type { MemberChange } from "../storage/conf-change-codec.ts";
import type { MemoryStorage } from "../storage/memory-storage.ts";
import type { RaftMember } from "../storage/snapshot-store.ts";
import { Applier } from "./applier.ts";
import { type Booted, boot } from "./boot.ts";
import { CoreLoop } from "./core-loop.ts";
import { createCore } from "./create-core.ts";
import { DiskWatch } from "./disk-watch.ts";
import { incoming } from "./incoming.ts";
import { LeaderFailover } from "./leader-failover.ts";
import { LeadershipState } from "./leadership-state.ts";
import { LogWriter } from "./log-writer.ts";
import { MemberChanges } from "./member-changes.ts";
import { Membership, resolved } from "./membership.ts";
import { errorOfDrop, type KnownLeader, notLeader, unavailable } from "./node-errors.ts";
import { Patience } from "./patience/patience.ts";
import { checkProposal, Proposals } from "./proposals.ts";
import type {
  LeadershipEvent,
  RaftNodeDeps,
  RaftNodeOptions,
  RaftNodeStatus,
} from "./raft-node-options.ts";
import { Reads, readContext, readIdOf } from "./reads.ts";
import { Snapshotter } from "./snapshotter.ts";
import { Ticker } from "./ticker.ts";
import { answerMs } from "./timeouts.ts";
import { Waiters } from "./waiters.ts";

/** One member of the raft group. It runs the core and carries out its decisions; see README.md in this folder. */
export class RaftNode {
  readonly #options: RaftNodeOptions;
  readonly #deps: RaftNodeDeps;
  readonly #log: Logger;
  readonly #mirror: MemoryStorage;
  readonly #bootIndex: number;
  readonly #raw: RawNode;
  readonly #writer: LogWriter;
  readonly #disk: DiskWatch;
  readonly #patience: Patience;
  readonly #applier: Applier;
  readonly #snapshotter: Snapshotter;
  readonly #changes: MemberChanges;
  readonly #proposals = new Proposals();
  readonly #reads = new Reads();
  readonly #waiters = new Waiters();
  readonly #membership = new Membership();
  readonly #leadership: LeadershipState;
  readonly #loop: CoreLoop;
  /** Resolves with the reason when the node stopped because of an error. The process should exit then. */
  readonly failed: Promise<ClusterError>;
  #resolveFailed: (reason: ClusterError) => void = () => {};
  #ticker: Ticker | undefined;
  #applied = 0;
  #stopReason: ClusterError | undefined;

  /** Restores the snapshot, replays the log and joins the group. Throws DATA_LOSS when the disk has lost data. */
  static async start(options: RaftNodeOptions, deps: RaftNodeDeps): Promise<RaftNode> {
    const log = deps.log.child({ module: "raft" });
    const { raftId, nodeId, address, bootstrap = false, forceNewCluster = false } = options;
    const bootOptions = { self: { raftId, nodeId, address }, bootstrap, forceNewCluster };
    const booted = await boot(bootOptions, { ...deps, log });
    const node = new RaftNode(options, { ...deps, log }, booted);
    await node.#begin(booted);
    return node;
  }

  private constructor(options: RaftNodeOptions, deps: RaftNodeDeps, booted: Booted) {
    this.#options = options;
    this.#deps = deps;
    this.#log = deps.log;
    this.#mirror = booted.mirror;
    this.#bootIndex = booted.mirror.lastIndex();
    this.failed = new Promise((resolve) => {
      this.#resolveFailed = resolve;
    });
    if (booted.snapshot !== undefined) this.#membership.restore(booted.snapshot);
    this.#applied = booted.snapshot?.index ?? 0;
    this.#leadership = new LeadershipState(booted.mirror.initialState().hardState.term, deps);
    this.#raw = createCore(options, booted, deps.random);
    const voters = () => this.#membership.confState.voters;
    this.#patience = new Patience(options, { ...deps, voters });
    const onFailure = (error: unknown): void => this.#fail(error);
    this.#loop = new CoreLoop({
      isRunning: () => this.#stopReason === undefined,
      isWriting: () => this.#writer.busy,
      hasWork: () => this.#raw.hasReady(),
      step: () => this.#handle(this.#raw.ready()),
      afterPass: () => this.#waiters.check(this.#patience.monotonic()),
      onFailure,
    });
    this.#writer = new LogWriter({
      storage: deps.storage,
      mirror: this.#mirror,
      clock: deps.clock,
      onDurable: (ready) => this.#onDurable(ready),
      onIdle: () => this.#loop.run(false),
      onFailure,
    });
    const writingMs = () => this.#patience.own.writingMs / this.#patience.factor;
    this.#disk = new DiskWatch(options.electionTicks * options.tickMs, writingMs, deps.log);
    this.#snapshotter = new Snapshotter(
      options,
      {
        ...deps,
        mirror: this.#mirror,
        onCompactable: (index) => this.#writer.compact(index),
        onSent: (raftId, ok) => this.#loop.perform(() => this.#raw.reportSnapshot(raftId, ok)),
        onFailure,
      },
      booted.snapshot,
    );
    this.#changes = new MemberChanges(
      { ...options, answerMs },
      {
        raw: this.#raw,
        membership: this.#membership,
        proposals: this.#proposals,
        waiters: this.#waiters,
        clock: this.#patience,
        reachable: (raftId) => this.reachable(raftId),
        checkRunning: () => this.#checkRunning(),
        isLeader: () => this.#leadership.isLeader,
        leader: () => this.#leader(),
        applied: () => this.#applied,
        wake: () => this.#loop.schedule(),
      },
    );
    this.#applier = new Applier({
      stateMachine: deps.stateMachine,
      proposals: this.#proposals,
      onMemberChange: (change, index) => this.#onMemberChange(change, index),
      onApplied: (last, bytes) => this.#onApplied(last, bytes),
      restore: (snapshot) => this.#restore(snapshot),
      onRestored: (snapshot) => this.#onRestored(snapshot),
      onFailure,
    });
  }

  /**
   * Commits `data` and resolves with the state machine's result. Nothing was changed after NOT_LEADER,
   * RESOURCE_EXHAUSTED, and UNAVAILABLE with `details.sent` "no". After any other UNAVAILABLE the outcome is unknown.
   */
  async propose(data: Uint8Array): Promise<unknown> {
    this.#checkRunning();
    checkProposal(data);
    if (this.#proposals.isFull) throw errorOfDrop("busy", this.#leader());
    if (this.#disk.isStuck) throw unavailable("the disk of this manager does not respond", true);
    const outcome = this.#raw.propose(data);
    if (outcome.kind === "dropped") throw errorOfDrop(outcome.reason, this.#leader());
    const deadlineMs = this.#patience.monotonic() + answerMs;
    const settled = this.#proposals.wait(outcome.index, outcome.term, deadlineMs);
    this.#loop.schedule();
    return await settled;
  }

  /**
   * Resolves once this node has applied everything that was committed before the call, with the index of that. Leader
   * only: NOT_LEADER otherwise; UNAVAILABLE without a majority in time.
   */
  async readIndex(): Promise<number> {
    this.#checkRunning();
    if (!this.#leadership.isLeader) throw notLeader(this.#leader());
    const read = this.#reads.wait(this.#patience.monotonic() + answerMs);
    this.#startRead();
    this.#loop.schedule();
    return await read;
  }

  status(): RaftNodeStatus {
    const { confState, members } = this.#membership;
    const raw = this.#raw.status();
    return {
      raftId: this.#options.raftId,
      term: raw.term,
      role: raw.role,
      isLeader: this.#leadership.isLeading,
      leaderId: raw.leaderId,
      leaderlessMs: this.#leadership.leaderlessMs,
      commit: raw.commit,
      applied: this.#applied,
      lastIndex: this.#mirror.lastIndex(),
      bootIndex: this.#bootIndex,
      members: members.map((member) => resolved(member, this.#deps)),
      recordedMembers: members,
      voters: confState.voters,
      learners: confState.learners,
      progress: raw.progress,
      pendingProposals: this.#proposals.size,
      patience: this.#patience.factor,
      lostTerms: this.#patience.lostTerms.list(),
    };
  }

  /** Reports changes of the leader and of this node's leadership. Returns a function that unsubscribes. */
  onLeadership(listener: (event: LeadershipEvent) => void): () => void {
    return this.#leadership.onLeadership(listener);
  }

  /** Reports applied changes of the members. Returns a function that unsubscribes. */
  onMembers(listener: (members: readonly RaftMember[]) => void): () => void {
    return this.#leadership.onMembers(listener);
  }

  /**
   * Adds a member, or updates its address. Resolves when it is a learner. It may start then, and becomes a voter once
   * it has caught up. Leader only.
   */
  async addMember(member: RaftMember): Promise<void> {
    await this.#changes.add(member);
  }

  /**
   * Removes a member. To remove itself, the leader transfers its leadership and throws NOT_LEADER: ask the next leader.
   * Throws FAILED_PRECONDITION when the remaining members that can be reached are no majority. Leader only.
   */
  async removeMember(raftId: number): Promise<void> {
    await this.#changes.remove(raftId);
  }

  /**
   * Transfers leadership to a member, by default to the most up-to-date voter that can be reached. Throws NOT_LEADER;
   * FAILED_PRECONDITION when no member can take over; UNAVAILABLE when none did in time.
   */
  async transferLeadership(toRaftId?: number): Promise<void> {
    await this.#changes.transfer(toRaftId);
  }

  /** Whether this node is connected to a member. */
  reachable(raftId: number): boolean {
    return raftId === this.#options.raftId || this.#deps.transport.reachable(raftId);
  }

  /** Leaves operation: waiting calls fail with UNAVAILABLE, and the log is closed. */
  async stop(): Promise<void> {
    this.#halt(unavailable("this manager is stopping", false));
    await this.#deps.transport.stop();
    await this.#writer.stop();
    await this.#snapshotter.stop();
    await this.#deps.storage.close();
  }

  async #begin(booted: Booted): Promise<void> {
    const { raftId } = this.#options;
    const perform = (change: () => void): void => this.#loop.perform(change);
    const [checkRunning, applied] = [() => this.#checkRunning(), () => this.#applied];
    const { snapshots, transport, clock, random } = this.#deps;
    const failover = new LeaderFailover(this.#raw);
    const parts = { raw: this.#raw, patience: this.#patience, snapshots, failover };
    transport.start(incoming({ ...parts, perform, checkRunning, applied }));
    this.#updateTransport();
    this.#loop.run(true);
    const replayed = (): boolean => this.#applied >= booted.commit;
    if (!replayed()) {
      await this.#waiters.until(replayed, Number.POSITIVE_INFINITY, () => unavailable("", false));
    }
    // The only member need not wait for an election timeout.
    const { voters } = this.#membership.confState;
    if (voters.length === 1 && voters[0] === raftId) this.#raw.campaign();
    this.#ticker = new Ticker(this.#options, clock, random, () => this.#tick(failover));
    this.#loop.run(true);
  }

  #handle(ready: Ready): void {
    if (ready.hardState !== undefined) this.#leadership.enterTerm(ready.hardState.term);
    if (ready.softState) this.#patience.changed(ready.softState, this.#raw.status().term);
    if (ready.softState !== undefined && this.#leadership.change(ready.softState)) {
      this.#reads.fail(notLeader(this.#leader()));
    }
    for (const message of ready.messages) this.#send(message);
    this.#writer.push(ready);
    if (ready.snapshot !== undefined) this.#applier.install(ready.snapshot);
    this.#applier.apply(ready.committedEntries);
    for (const { index, context } of ready.readStates) {
      this.#reads.confirm(readIdOf(context), index, this.#applied);
    }
    for (const context of ready.failedReads) this.#reads.lost(readIdOf(context));
    this.#startRead();
  }

  #send(message: Message): void {
    if (message.type === "MsgSnap") void this.#snapshotter.send(message);
    else this.#deps.transport.send(this.#patience.lostTerms.sending(message));
  }

  #onDurable(ready: Ready): void {
    if (this.#stopReason !== undefined) return;
    this.#raw.advanceAppend(ready);
    for (const message of ready.messagesAfterPersist) this.#send(message);
  }

  #onApplied(last: Entry, bytes: number): void {
    this.#applied = last.index;
    this.#raw.advanceApply(last.index);
    this.#leadership.applied(last.term, last.index);
    this.#reads.applied(this.#applied);
    const { index, term } = last;
    this.#snapshotter.applied(index, bytes, () => this.#membership.infoAt(index, term));
    this.#loop.schedule();
  }

  async #restore({ index, term }: SnapshotMetadata): Promise<void> {
    const stored = await this.#snapshotter.find(index, term);
    await this.#deps.stateMachine.restore(this.#snapshotter.read(stored));
    this.#snapshotter.installed(stored);
    this.#membership.restore(stored);
  }

  #onRestored({ index, term }: SnapshotMetadata): void {
    this.#applied = index;
    this.#raw.advanceApply(index);
    this.#log.info({ index, term }, "restored the state from a snapshot");
    this.refreshMembers();
    this.#reads.applied(index);
    this.#loop.schedule();
  }

  #onMemberChange(change: MemberChange, index: number): void {
    this.#membership.apply(change, this.#raw.applyConfChange(change, index));
    this.refreshMembers();
  }

  #tick(failover: LeaderFailover): void {
    if (this.#stopReason !== undefined) return;
    this.#patience.tick(this.#writer.pendingMs, this.#deps.storage.blockedMs ?? 0);
    const nowMs = this.#patience.monotonic();
    this.#proposals.expire(nowMs);
    const noQuorum = "more than half of the managers did not respond in time";
    this.#reads.expire(nowMs, () => unavailable(noQuorum, true));
    // A leader whose disk hangs stops its heartbeats, so that the others elect a member that can write.
    if (!this.#disk.check()) {
      const weight = this.#patience.tickWeight((raftId) => this.reachable(raftId));
      this.#loop.perform(() => failover.tick(weight));
      if (this.#leadership.isLeading) this.#changes.promote();
      this.#startRead();
    }
    this.#writer.flush();
    this.#loop.run(true);
  }

  #startRead(): void {
    if (!this.#leadership.isLeader) return;
    const { tickMs } = this.#options;
    const id = this.#reads.start(this.#patience.monotonic(), 5 * tickMs);
    if (id !== undefined && !this.#raw.readIndex(readContext(id))) this.#reads.lost(id);
  }

  #leader(): KnownLeader {
    const { leaderId } = this.#leadership;
    const leader = this.#membership.get(leaderId);
    return { leaderId, address: leader && resolved(leader, this.#deps).address };
  }

  #updateTransport(): void {
    const { raftId, peers = [] } = this.#options;
    const members = this.#membership.transportMembers(raftId, peers);
    this.#deps.transport.setMembers(members.map((member) => resolved(member, this.#deps)));
  }

  /** Must also be called when `resolveAddress` gives another result. */
  refreshMembers(): void {
    this.#updateTransport();
    this.#leadership.reportMembers(this.#membership.members);
  }

  #checkRunning(): void {
    if (this.#stopReason !== undefined) throw this.#stopReason;
  }

  #halt(reason: ClusterError): void {
    if (this.#stopReason !== undefined) return;
    this.#stopReason = reason;
    this.#ticker?.stop();
    this.#applier.stop();
    this.#proposals.abandon(reason.message);
    this.#reads.fail(reason);
    this.#waiters.fail(reason);
    this.#leadership.resign();
  }

  // After a failed write or a failed state machine, the node's state is unknown, so it must not take part any more.
  #fail(error: unknown): void {
    if (this.#stopReason !== undefined) return;
    const text = `raft has stopped on this manager: ${errorMessage(error)}; restart the daemon once its disk takes writes`;
    // A restart does not help against lost data.
    const isLost = isClusterError(error, "DATA_LOSS");
    const reason = isLost ? error : new ClusterError("UNAVAILABLE", text, { cause: error });
    this.#log.error({ err: error }, "raft has stopped");
    this.#halt(reason);
    void this.#deps.transport.stop();
    this.#resolveFailed(reason);
  }
}
