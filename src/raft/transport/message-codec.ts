import { ClusterError } from "../../base/errors.ts";
import type { RaftDelayReport } from "../../gen/skep/RaftDelayReport.ts";
import type { RaftMessage, RaftMessageInput } from "../../gen/skep/RaftMessage.ts";
import { messageCodec } from "../../rpc/load-proto.ts";
import type { Message, MessageType } from "../core/types.ts";
import { snapshotInfoFromProto } from "../storage/snapshot-info-codec.ts";
import {
  type DelayReport,
  isDelayCause,
  lostTermsMax,
  type ReportingMessage,
} from "./delay-report.ts";

const messageTypes: Readonly<Record<MessageType, true>> = {
  MsgApp: true,
  MsgAppResp: true,
  MsgHeartbeat: true,
  MsgHeartbeatResp: true,
  MsgVote: true,
  MsgVoteResp: true,
  MsgPreVote: true,
  MsgPreVoteResp: true,
  MsgSnap: true,
  MsgTimeoutNow: true,
  MsgReadIndex: true,
  MsgReadIndexResp: true,
};

const codec = messageCodec<RaftMessageInput, RaftMessage>("RaftMessage");

/** Encodes a message for a link (RaftMessage). MsgSnap is sent with its snapshot instead. */
export function encodeMessage(message: Message): Uint8Array {
  return codec.encode(messageToProto(message));
}

/** Throws INVALID_ARGUMENT for bytes that are not a raft message, or a type that is not sent over links. */
export function decodeMessage(bytes: Buffer): Message {
  try {
    const proto = codec.decode(bytes);
    if (proto.type === "MsgSnap") throw unknownType(proto.type);
    return messageFromProto({ ...proto, snapshot: null });
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    throw new ClusterError("INVALID_ARGUMENT", "not a raft message", { cause: error });
  }
}

function unknownType(type: string): ClusterError {
  return new ClusterError("INVALID_ARGUMENT", `unknown raft message type "${type}"`);
}

/** Converts a message to protobuf. The sender of a snapshot adds its metadata. */
export function messageToProto(message: ReportingMessage): RaftMessageInput {
  const { type, to, from, term, logTerm, index, entries, commit, commitTerm } = message;
  const { reject, rejectHint, context, report } = message;
  const proto: RaftMessageInput = { type, to, from, term, logTerm, index, commit, commitTerm };
  if (entries.length > 0) {
    proto.entries = entries.map((entry) => ({
      term: entry.term,
      index: entry.index,
      type: entry.type === "conf-change" ? "ENTRY_CONF_CHANGE" : "ENTRY_NORMAL",
      data: entry.data,
    }));
  }
  if (reject) proto.reject = true;
  if (rejectHint !== 0) proto.rejectHint = rejectHint;
  if (context.length > 0) proto.context = context;
  if (report) proto.report = { ...report, lostTerms: [...report.lostTerms] };
  return proto;
}

/** Throws INVALID_ARGUMENT for a type that this version does not know. */
export function messageFromProto(proto: RaftMessage): ReportingMessage {
  if (!isMessageType(proto.type)) {
    throw unknownType(proto.type);
  }
  return {
    type: proto.type,
    to: proto.to,
    from: proto.from,
    term: proto.term,
    logTerm: proto.logTerm,
    index: proto.index,
    entries: proto.entries.map(({ term, index, type, data }) => ({
      term,
      index,
      type: type === "ENTRY_CONF_CHANGE" ? "conf-change" : "normal",
      data,
    })),
    commit: proto.commit,
    commitTerm: proto.commitTerm,
    snapshot: proto.snapshot === null ? undefined : snapshotInfoFromProto(proto.snapshot),
    reject: proto.reject,
    rejectHint: proto.rejectHint,
    context: proto.context,
    vote: 0,
    ...(proto.report && { report: reportFromProto(proto.report) }),
  };
}

function reportFromProto({ starvedMs, diskMs, lostTerms }: RaftDelayReport): DelayReport {
  const known = lostTerms
    .slice(-lostTermsMax)
    .flatMap(({ cause, ...lost }) => (isDelayCause(cause) ? { ...lost, cause } : []));
  return { starvedMs, diskMs, lostTerms: known };
}

function isMessageType(type: string): type is MessageType {
  return Object.hasOwn(messageTypes, type);
}
