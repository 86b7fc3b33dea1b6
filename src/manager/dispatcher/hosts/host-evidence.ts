import { canonicalIp, formatHostPort, isLoopback, splitHostPort } from "../../../base/ip.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import { defaultSwarmPort, workerImagePort } from "../../../model/defaults.ts";

/** The leader connects to a missing host this often. */
export const roundMs = 1_000;
const silentMs = 2_400;
/** Longer, because a job that is started again cannot be called back. */
const goneMs = 5_000;

/** What the leader has heard of a host since it began to miss its node. */
export interface HostEvidence {
  readonly ageMs: number;
  /** The age at the last answer to any node; undefined if there was none. */
  readonly answerMs?: number;
  /** The same for the leader's own connections. */
  readonly ownAnswerMs?: number;
  /** A host that was silent may have rebooted. Its kernel then refuses connections as before, but has no networks. */
  readonly wasSilent?: boolean;
}

/** Pure: the evidence after `stepMs`, in which the host has answered a connection, a node's probe, or neither. */
export function nextEvidence(
  before: HostEvidence,
  stepMs: number,
  answered: { readonly connection: boolean; readonly probe: boolean },
): HostEvidence {
  const ageMs = before.ageMs + stepMs;
  if (answered.connection && !before.wasSilent)
    return { ageMs, answerMs: ageMs, ownAnswerMs: ageMs };
  if (answered.probe) return { ...before, ageMs, answerMs: ageMs, wasSilent: false };
  return { ...before, ageMs, wasSilent: ageMs - (before.answerMs ?? 0) >= goneMs };
}

export function isAnswering({ ageMs, answerMs }: HostEvidence): boolean {
  return answerMs !== undefined && ageMs - answerMs < silentMs;
}

/** Whether a host that was known to answer has died. A new leader allows time for the other nodes to connect. */
export function isGone({ ageMs, answerMs = goneMs / 2 }: HostEvidence): boolean {
  return ageMs - answerMs >= goneMs;
}

/** Whether other nodes shall probe the host. They are spared while the leader's own connections are answered. */
export function needsWitnesses({ ageMs, ownAnswerMs }: HostEvidence, isUrgent: boolean): boolean {
  return ownAnswerMs === undefined ? isUrgent || ageMs > 0 : ageMs - ownAnswerMs > 1.5 * roundMs;
}

/**
 * Pure: the "ip:port" at which the node's kernel accepts or refuses connections. These are Skep's own ports, which
 * firewalls let through. Behind NAT a router would answer, and on loopback the leader's own kernel.
 */
export function addressesToTry({ status, description, managerStatus }: Node): string[] {
  const ip = canonicalIp(status?.addr ?? "");
  const isOwn = ip !== undefined && description?.addresses?.ips.includes(ip) !== false;
  const usual = isOwn
    ? [workerImagePort, defaultSwarmPort].map((port) => formatHostPort(ip, port))
    : [];
  return [...new Set(usual.concat(managerStatus?.addr || []))].filter(
    (address) => !isLoopback(splitHostPort(address, 0).host),
  );
}
