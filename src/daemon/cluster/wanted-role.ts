import { readCertificate, validityOf } from "../../ca/x509/certificate.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { NodeRoleName } from "../../rpc/roles.ts";

/** What the leader has sent about this node; undefined before its first message. */
export type AssignedRole = Pick<SessionMessage, "node" | "formerRaftIds"> | undefined;

/** The role in the node's certificate, and the Raft id in its member file. */
export interface OwnRole {
  readonly role: NodeRoleName;
  readonly raftId: number;
}

/**
 * Pure: whether a message of the leader calls for a new certificate. True once for each reason, since the
 * renewer retries by itself.
 */
export function isRenewalDue(before: AssignedRole, now: AssignedRole, current: OwnRole): boolean {
  const mustJoin = mustRejoinRaft(now, current.raftId) && !mustRejoinRaft(before, current.raftId);
  return mustJoin || hasOtherRole(now, current.role) || isAskedToRenew(before, now);
}

/**
 * Pure: whether the cluster has stored an older certificate than the node's, as after a manager has issued its own
 * without a leader. Expiry problems and the proof of an expired certificate go by the stored one, which only a renewal
 * through the leader replaces.
 */
export function isRecordOutdated(storedPem: string, ownPem: string): boolean {
  if (storedPem === "" || storedPem === ownPem) return false;
  const issuedMs = (pem: string) =>
    validityOf(readCertificate(pem, "the node's certificate")).fromMs;
  return issuedMs(storedPem) < issuedMs(ownPem);
}

/** Pure: whether the cluster wants this node in another role than that of its certificate. */
export function hasOtherRole(told: AssignedRole, role: NodeRoleName): boolean {
  const node = told?.node ?? null;
  return node !== null && (node.role === "MANAGER" ? "manager" : "worker") !== role;
}

/**
 * Pure: whether this manager was demoted and promoted again before it had become a worker. The Raft group has
 * removed its id for good, so it must join with a new one. A manager that is still to be demoted does not
 * rejoin.
 */
export function mustRejoinRaft(told: AssignedRole, raftId: number): boolean {
  const node = told?.node;
  const isWanted = node?.role === "MANAGER" && node.spec?.desiredRole === "MANAGER";
  return isWanted && told?.formerRaftIds.includes(raftId) === true;
}

function isAskedToRenew(before: AssignedRole, now: AssignedRole): boolean {
  const certificate = certificateOf(now);
  if (certificate?.state !== "ISSUANCE_ROTATE") return false;
  const last = certificateOf(before);
  return last?.state !== "ISSUANCE_ROTATE" || !last.certificate.equals(certificate.certificate);
}

function certificateOf(told: AssignedRole): Node["certificate"] | undefined {
  return told?.node?.certificate;
}
