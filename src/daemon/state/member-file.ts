import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import { parseJsonRecord } from "../../base/json-record.ts";
import { replaceNode } from "../../ca/node/replace-node.ts";
import { unsupportedFeaturesReason } from "../../model/features/features.ts";
import type { ManagerAddress } from "../../rpc/discovery/announcement.ts";
import type { AddressOrigins } from "../config/address-origins.ts";
import { checkFormat, checksumOf, withChecksum } from "./checked-file.ts";

/**
 * Why this manager goes on as the only one of its cluster: an operator forced a new cluster, or restored a
 * backup.
 */
export type TakingOver = "force-new-cluster" | "restore";

/** What a node must remember of its swarm to start there again after a restart; stored in `swarm/member.json`. */
export interface MemberState {
  /** Formats 1 and 2 have the same fields, and both are read as 1. */
  readonly formatVersion: 1;
  readonly nodeId: string;
  readonly clusterId: string;
  /** The host:port that the manager's server listens on. */
  readonly listenAddress: string;
  /** The host:port at which other nodes reach this one. */
  readonly advertiseAddress: string;
  /** The IP address that other nodes send VXLAN traffic to. */
  readonly dataPathAddress: string;
  /** How the two addresses above were chosen, which decides whether they follow changes of the host's address. */
  readonly origins?: AddressOrigins | undefined;
  /** The previous `advertiseAddress`, until the rest of the swarm has picked up the new one. */
  readonly movedFrom?: string | undefined;
  /** The data path port, as received when joining. Stored because a worker without networks is never sent it again. */
  readonly vxlanPort?: number;
  /** 0 on a node that is not in the Raft group. */
  readonly raftId: number;
  /** The last known host:port of each manager. */
  readonly managers: readonly string[];
  /** The same list with node ids. Read it with `storedManagers`. */
  readonly knownManagers?: readonly ManagerAddress[];
  /** The IP addresses of the workers that the leader has last named as relays. */
  readonly relays?: readonly string[];
  /**
   * Set while an init, join or restore is incomplete. If the daemon exits meanwhile, the next start discards the
   * membership.
   */
  readonly isBeginning?: true | undefined;
  /**
   * Set until this manager has removed the other managers from the cluster's state, so that a restart
   * continues with that.
   */
  readonly takingOver?: TakingOver | undefined;
  /** Set once a manager has said that this node was removed, and until one accepts it again. */
  readonly isRemoved?: true | undefined;
  /**
   * Set once another machine was found to run as this node: its IP address, or "" if that is unknown. This machine then
   * stays out of the swarm until a user clears the field.
   */
  readonly copyOf?: string | undefined;
  /** The features that a Skep version must support to start this node. */
  readonly features?: readonly string[];
}

const formatVersionMax = 2;
const recoveryAdvice = `put back a good copy, or ${replaceNode}`;

/** The stored managers. They have no node ids unless `knownManagers` matches `managers`. */
export function storedManagers({
  managers,
  knownManagers,
}: Pick<MemberState, "managers" | "knownManagers">): readonly ManagerAddress[] {
  const isCurrent = String(knownManagers?.map(({ address }) => address)) === String(managers);
  return (isCurrent && knownManagers) || managers.map((address) => ({ nodeId: "", address }));
}

/** The text of member.json. */
export function encodeMember(state: MemberState): string {
  return withChecksum(state);
}

/**
 * Throws DATA_LOSS naming `path` when the text is damaged; FAILED_PRECONDITION when a later version of the program
 * wrote it.
 */
export function decodeMember(text: string, path: string): MemberState {
  const { checksum, ...body } = parseJsonRecord<Record<string, unknown>>(text, path, {
    recoveryHint: recoveryAdvice,
  });
  const version = body["formatVersion"];
  checkFormat(version, formatVersionMax, path);
  // Format 1 does not demand a checksum.
  const isIntact = checksum === undefined || checksum === checksumOf(body);
  const state = version === formatVersionMax ? { ...body, formatVersion: 1 } : body;
  if (!isIntact || !isMemberState(state)) throw damagedMemberError(path);
  const refusal = unsupportedFeaturesReason(state.features ?? []);
  if (refusal === undefined) return state;
  throw failedPrecondition(
    `${path} says that this node ${refusal}; start that version, or a later one`,
  );
}

/** The DATA_LOSS error for a missing member file while the node's keys exist. */
export function missingMemberError(path: string): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `${path} is missing, but the keys of a member of a swarm are there; ${recoveryAdvice}`,
  );
}

export function damagedMemberError(path: string, cause?: unknown): ClusterError {
  return new ClusterError("DATA_LOSS", `${path} is damaged; ${recoveryAdvice}`, { cause });
}

function isMemberState(body: object): body is MemberState {
  const state: Partial<MemberState> = body;
  const texts = [
    state.nodeId,
    state.clusterId,
    state.listenAddress,
    state.advertiseAddress,
    state.dataPathAddress,
  ];
  return (
    state.formatVersion === 1 &&
    Array.isArray(state.features ?? []) &&
    texts.every((text) => typeof text === "string" && text !== "") &&
    Number.isSafeInteger(state.raftId) &&
    Array.isArray(state.knownManagers ?? []) &&
    typeof (state.copyOf ?? "") === "string" &&
    Array.isArray(state.relays ?? []) &&
    Array.isArray(state.managers) &&
    state.managers.every((address) => typeof address === "string")
  );
}
