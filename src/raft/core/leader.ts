import { must, unreachable } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import { changeConfig } from "./confchange/changer.ts";
import { isVoter } from "./confchange/member-config.ts";
import { answerConfirmedReads, leaderReadIndex, startDeferredReads } from "./leader-reads.ts";
import { dataBytes } from "./log/raft-log.ts";
import type { Raft } from "./raft.ts";
import { broadcastHeartbeat, sendAppend } from "./replicate.ts";
import type { Progress } from "./tracker/progress.ts";
import {
  type DropReason,
  type EntryType,
  type Message,
  makeMessage,
  noData,
  type ProposeOutcome,
} from "./types.ts";

/**
 * Appends an empty entry of the new term. Entries of earlier terms can only be committed together with it (Raft §5.4.2,
 * §8).
 */
export function appendEmptyEntry(raft: Raft): void {
  appendOwn(raft, "normal", noData);
}

/** Sends heartbeats, and steps down when no quorum has responded for too long. */
export function leaderTick(raft: Raft, weight: number): void {
  raft.heartbeatElapsed += 1;
  raft.electionElapsed += weight;
  if (raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    raft.quorumTimeouts = raft.tracker.quorumActive() ? 0 : raft.quorumTimeouts + 1;
    if (raft.quorumTimeouts >= raft.config.quorumTimeoutsMax) {
      raft.becomeFollower(raft.term, 0);
      return;
    }
    raft.tracker.markInactive(raft.id);
    raft.transferTo = 0; // The transfer timed out.
  }
  if (raft.heartbeatElapsed >= raft.config.heartbeatTicks) {
    raft.heartbeatElapsed = 0;
    broadcastHeartbeat(raft);
  }
}

/** Handles a message of the current term as the leader. */
export function stepLeader(raft: Raft, message: Message): void {
  const { type, from } = message;
  switch (type) {
    case "MsgAppResp":
    case "MsgHeartbeatResp": {
      const progress = raft.tracker.progress.get(from);
      if (progress === undefined) return; // The sender was removed.
      progress.recentActive = true;
      if (type === "MsgAppResp") handleAppendResponse(raft, message, progress);
      else handleHeartbeatResponse(raft, message, progress);
      return;
    }
    case "MsgReadIndex":
      leaderReadIndex(raft, { from, context: message.context });
      return;
    case "MsgReadIndexResp":
      raft.readStates.push({ index: message.index, context: message.context });
      return;
    case "MsgApp":
    case "MsgHeartbeat":
    case "MsgSnap":
    case "MsgVote":
    case "MsgVoteResp":
    case "MsgPreVote":
    case "MsgPreVoteResp":
    case "MsgTimeoutNow":
      return;
    default:
      unreachable(type);
  }
}

/** Appends a client's entry to the log. The next Ready sends it to the followers, together with others. */
export function propose(raft: Raft, type: EntryType, data: Uint8Array): ProposeOutcome {
  const reason = refusal(raft, type, data);
  if (reason !== undefined) return { kind: "dropped", reason };
  const index = appendOwn(raft, type, data);
  if (type === "conf-change") raft.pendingConfIndex = index;
  return { kind: "appended", index, term: raft.term };
}

function refusal(raft: Raft, type: EntryType, data: Uint8Array): DropReason | undefined {
  if (raft.role !== "leader" || !raft.tracker.progress.has(raft.id)) return "not-leader";
  if (raft.transferTo !== 0) return "transferring";
  if (type === "conf-change") {
    // Only one configuration change at a time, and none before the first commit of this term. Otherwise the quorums of
    // two leaders' changes may not overlap (Ongaro, 2015, "bug in single-server membership changes").
    if (raft.log.applied < raft.pendingConfIndex || !hasCommittedInTerm(raft)) {
      return "pending-change";
    }
    try {
      changeConfig(raft.tracker.config, raft.deps.decodeConfChange(data));
    } catch (error) {
      if (!isClusterError(error)) throw error;
      return "invalid-change";
    }
  }
  const room = raft.config.uncommittedBytesMax - raft.uncommittedBytes;
  // A single entry always fits. The entry that leaves a joint configuration has no data.
  if (data.length > 0 && raft.uncommittedBytes > 0 && data.length > room) return "busy";
  return undefined;
}

/** Whether this leader has committed an entry of its own term, so that its commit index is current. */
export function hasCommittedInTerm(raft: Raft): boolean {
  return raft.log.term(raft.log.committed) === raft.term;
}

/** Counts the leader itself as one of the members that hold its durable entries. */
export function acknowledgeOwn(raft: Raft): void {
  const own = raft.tracker.progress.get(raft.id);
  if (own?.maybeUpdate(raft.log.durableIndex())) maybeCommit(raft);
}

/** Leaves a joint configuration automatically once it is applied. */
export function afterApply(raft: Raft): void {
  const { config } = raft.tracker;
  if (config.autoLeave && raft.log.applied >= raft.pendingConfIndex) {
    raft.pendingConfIndex = appendOwn(raft, "conf-change", noData);
  }
}

/** Reacts to a new configuration as the leader. */
export function afterConfigChange(raft: Raft): void {
  if (!isVoter(raft.tracker.config, raft.id)) {
    raft.becomeFollower(raft.term, 0);
    return;
  }
  if (raft.transferTo !== 0 && !isVoter(raft.tracker.config, raft.transferTo)) raft.transferTo = 0;
  maybeCommit(raft);
  answerConfirmedReads(raft);
  raft.appendWanted = true;
}

/** Transfers leadership to a voter (Ongaro's thesis §3.10). Returns false if `to` is not another voter. */
export function transferLeader(raft: Raft, to: number): boolean {
  if (raft.role !== "leader" || to === raft.id || !isVoter(raft.tracker.config, to)) return false;
  if (raft.transferTo === to) return true;
  raft.transferTo = to;
  raft.electionElapsed = 0; // The transfer may take one election timeout.
  const progress = must(raft.tracker.progress.get(to), "a voter's progress");
  if (progress.match === raft.log.lastIndex()) raft.send(makeMessage("MsgTimeoutNow", to));
  else sendAppend(raft, to, progress);
  return true;
}

function appendOwn(raft: Raft, type: EntryType, data: Uint8Array): number {
  const index = raft.log.lastIndex() + 1;
  raft.log.append([{ index, term: raft.term, type, data }]);
  raft.uncommittedBytes += data.length;
  raft.appendWanted = true;
  return index;
}

/** Commits by counting replicas, which is safe only for entries of the current term (Raft §5.4.2, Figure 8). */
function maybeCommit(raft: Raft): boolean {
  const before = raft.log.committed;
  if (!raft.log.maybeCommit(raft.tracker.committed(), raft.term)) return false;
  const slice = raft.log.slice(before + 1, raft.log.committed + 1, Number.POSITIVE_INFINITY);
  raft.uncommittedBytes = Math.max(0, raft.uncommittedBytes - dataBytes(slice ?? []));
  raft.appendWanted = true;
  startDeferredReads(raft);
  return true;
}

function handleAppendResponse(raft: Raft, message: Message, progress: Progress): void {
  const { from, index, reject, rejectHint, logTerm } = message;
  if (reject) {
    // Leader and follower both skip whole terms, so a long conflict takes one round trip per term.
    const next = logTerm > 0 ? raft.log.findConflictByTerm(rejectHint, logTerm).index : rejectHint;
    if (!progress.maybeDecrease(index, next)) return;
    if (progress.state === "replicate") progress.becomeProbe();
    sendAppend(raft, from, progress);
    return;
  }
  const hasAdvanced = progress.maybeUpdate(index);
  if (!hasAdvanced && !(progress.match === index && progress.state === "probe")) return;
  if (progress.state === "probe") progress.becomeReplicate();
  else if (progress.state === "snapshot") {
    // The log still holds the entries that follow, whichever snapshot brought the follower here.
    if (progress.match + 1 >= raft.log.firstIndex()) progress.becomeReplicate();
  } else progress.inflights.freeTo(index);
  if (hasAdvanced) maybeCommit(raft);
  raft.appendWanted = true;
  if (raft.transferTo === from && progress.match === raft.log.lastIndex()) {
    raft.send(makeMessage("MsgTimeoutNow", from));
  }
}

function handleHeartbeatResponse(raft: Raft, message: Message, progress: Progress): void {
  progress.paused = false;
  progress.applied = message.index;
  // Appends may have been lost: send them again.
  if (progress.match < raft.log.lastIndex() || progress.state === "probe") {
    sendAppend(raft, message.from, progress);
  }
  answerConfirmedReads(raft, message);
}
