/** Data types of the Raft core. Ids, terms and indexes are integers up to 2^53 - 1; 0 stands for none. */

/** A conf-change entry without data leaves a joint configuration. */
export type EntryType = "normal" | "conf-change";

/** An entry of the log. A leader begins its term with a "normal" entry without data. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** The state besides the log that must survive a restart (Raft §5, Figure 2 "persistent state"). */
export interface HardState {
  readonly term: number;
  /** The candidate that received this member's vote in `term`; 0 = none. */
  readonly vote: number;
  readonly commit: number;
}

/** State that need not survive a restart. */
export interface SoftState {
  readonly leaderId: number;
  readonly role: Role;
}

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/** The members of the group, as of some index of the log. */
export interface ConfState {
  /** In a joint configuration: the new voters. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** In a joint configuration: the old voters. Decisions need a majority of both sets. Otherwise empty. */
  readonly votersOutgoing: readonly number[];
  /** Old voters that become learners when the group leaves the joint configuration. */
  readonly learnersNext: readonly number[];
  /** Whether the leader leaves the joint configuration automatically once it is applied. */
  readonly autoLeave: boolean;
}

/** Describes a snapshot. Its data travels separately from the messages. */
export interface SnapshotMetadata {
  readonly index: number;
  readonly term: number;
  /** The configuration applied at `index`. */
  readonly confState: ConfState;
}

/** CONF_UPDATE_NODE changes only the member's address. */
export type ConfChangeType =
  "CONF_ADD_NODE" | "CONF_REMOVE_NODE" | "CONF_ADD_LEARNER" | "CONF_UPDATE_NODE";

export interface ConfChangeSingle {
  readonly type: ConfChangeType;
  readonly raftId: number;
}

/** AUTO uses a joint configuration only for several changes. EXPLICIT stays joint until an empty change follows. */
export type ConfChangeTransition =
  "TRANSITION_AUTO" | "TRANSITION_JOINT_IMPLICIT" | "TRANSITION_JOINT_EXPLICIT";

/** An empty list of changes leaves a joint configuration. */
export interface ConfChange {
  readonly changes: readonly ConfChangeSingle[];
  readonly transition: ConfChangeTransition;
}

/** Types of messages between members. Proposals are never forwarded: only the leader accepts them. */
export type MessageType =
  /** Entries that follow (index, logTerm), and the commit index. */
  | "MsgApp"
  /**
   * index: the last entry known to match; or, with reject, the index that did not match and a hint in rejectHint and
   * logTerm.
   */
  | "MsgAppResp"
  | "MsgHeartbeat"
  | "MsgHeartbeatResp"
  /** (index, logTerm): the last entry of the candidate's log; (commit, commitTerm): its commit index. */
  | "MsgVote"
  | "MsgVoteResp"
  | "MsgPreVote"
  | "MsgPreVoteResp"
  /** The snapshot's metadata. The receiver has stored its data before it handles this message. */
  | "MsgSnap"
  /** Tells the receiver to campaign immediately, for a leadership transfer. */
  | "MsgTimeoutNow"
  /** A follower's request for a read index. */
  | "MsgReadIndex"
  | "MsgReadIndexResp";

/** All fields are present; unused ones are 0, false or empty. Create messages with `makeMessage`. */
export interface Message {
  readonly type: MessageType;
  readonly to: number;
  readonly from: number;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  readonly commitTerm: number;
  readonly snapshot: SnapshotMetadata | undefined;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: Uint8Array;
  /** Reserved; always 0. */
  readonly vote: number;
}

/** A read that may be served once the state machine has applied `index`. */
export interface ReadState {
  readonly index: number;
  /** The context that was passed to `readIndex`. */
  readonly context: Uint8Array;
}

/** Work for the caller. Several Readies may be in progress at once; README.md describes the loop. */
export interface Ready {
  /** Increases by one with each Ready, from 1. */
  readonly sequence: number;
  /** Undefined when unchanged. */
  readonly hardState: HardState | undefined;
  readonly softState: SoftState | undefined;
  /** Replaces the whole log and state. Write it before `entries`, in the same batch. */
  readonly snapshot: SnapshotMetadata | undefined;
  /** Entries to write, in order. They replace everything in the log from the first one's index on. */
  readonly entries: readonly Entry[];
  /** Whether the write must be synced to disk before it counts as done. */
  readonly mustSync: boolean;
  /** Messages to send immediately, even before this Ready is durable. None is addressed to this member. */
  readonly messages: readonly Message[];
  /** Messages to send once this Ready and all earlier ones are durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Entries to apply, in order. All of them are durable on this member. */
  readonly committedEntries: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** Contexts of reads that will not be answered. */
  readonly failedReads: readonly Uint8Array[];
}

/** The result of a proposal. An appended entry is not committed yet, and another leader may replace it. */
export type ProposeOutcome =
  | { readonly kind: "appended"; readonly index: number; readonly term: number }
  | { readonly kind: "dropped"; readonly reason: DropReason };

/**
 * "busy": too many uncommitted bytes. "pending-change": an earlier configuration change is not applied yet.
 * "invalid-change": the change does not fit the configuration, for example because no voter would be left.
 */
export type DropReason =
  "not-leader" | "transferring" | "busy" | "pending-change" | "invalid-change";

export const noData: Uint8Array = new Uint8Array(0);

/** Creates a message. Fields that are not given are empty; the core fills in `from` and `term`. */
export function makeMessage(
  type: MessageType,
  to: number,
  fields: Partial<Omit<Message, "type" | "to">> = {},
): Message {
  return {
    type,
    to,
    from: fields.from ?? 0,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    entries: fields.entries ?? [],
    commit: fields.commit ?? 0,
    commitTerm: fields.commitTerm ?? 0,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context ?? noData,
    vote: 0,
  };
}
