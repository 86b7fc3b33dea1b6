import { handleVoteRequest, hup, stepCandidate } from "./election.ts";
import { stepFollower } from "./follower.ts";
import { leaderTick, stepLeader } from "./leader.ts";
import type { Raft } from "./raft.ts";
import { type Message, makeMessage } from "./types.ts";

/** Advances the member's time by one tick. */
export function tick(raft: Raft, weight: number): void {
  if (raft.role === "leader") {
    leaderTick(raft, weight);
    return;
  }
  raft.electionElapsed += weight;
  if (raft.electionElapsed >= raft.electionTimeout && raft.promotable()) {
    raft.electionElapsed = 0;
    hup(raft, "pre-vote");
  }
}

/** Handles a message from another member, or this member's own vote once it is durable. */
export function step(raft: Raft, message: Message): void {
  if (message.term > raft.term) {
    if (!acceptHigherTerm(raft, message)) return;
  } else if (message.term < raft.term && message.term !== 0) {
    refuseLowerTerm(raft, message);
    return;
  }
  if (message.type === "MsgVote" || message.type === "MsgPreVote") {
    handleVoteRequest(raft, message);
    return;
  }
  if (raft.role === "leader") stepLeader(raft, message);
  else if (raft.role === "follower") stepFollower(raft, message);
  else stepCandidate(raft, message);
}

/** Returns false when the message must be ignored. */
function acceptHigherTerm(raft: Raft, message: Message): boolean {
  const { type, term, from } = message;
  if (type === "MsgVote" || type === "MsgPreVote") {
    const isForced = message.context.length > 0;
    const hasLeader = raft.leaderId !== 0 && raft.electionElapsed < raft.config.electionTicks;
    // A member that still hears from its leader does not help to depose it (Raft §6, thesis §4.2.3).
    if (hasLeader && !isForced) return false;
  }
  if (type === "MsgPreVote") return true;
  // A granted pre-vote carries the term that this member asked for, which it has not entered yet.
  if (type === "MsgPreVoteResp" && !message.reject) return true;
  const isFromLeader = type === "MsgApp" || type === "MsgHeartbeat" || type === "MsgSnap";
  raft.becomeFollower(term, isFromLeader ? from : 0);
  return true;
}

function refuseLowerTerm(raft: Raft, { type, from }: Message): void {
  if (type === "MsgApp" || type === "MsgHeartbeat" || type === "MsgSnap") {
    // The answer makes a leader of an old term step down. Without it, a member whose term is ahead would be stuck.
    raft.send(makeMessage("MsgAppResp", from));
  } else if (type === "MsgPreVote") {
    raft.send(makeMessage("MsgPreVoteResp", from, { term: raft.term, reject: true }));
  }
}
