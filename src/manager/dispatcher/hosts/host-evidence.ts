import { canonicalIp, formatHostPort, isLoopback, splitHostPort } from "../../../base/ip.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import { defaultSwarmPort, workerImagePort } from "../../../model/defaults.ts";

/** Interval between the leader's TCP connection attempts to the host of a missing node. */
export const roundMs = 1_000;
/** A host counts as unresponsive after this long without a response. */
const silentMs = 2_400;
/**
 * A host counts as dead after this long. Longer than `silentMs`, because restarting a job elsewhere cannot be undone.
 */
const goneMs = 5_000;

/** The responses seen from a host since its node went missing. */
export interface HostEvidence {
  /** Time since the node went missing. */
  readonly ageMs: number;
  /** `ageMs` at the host's last response to any node; undefined if there was none. */
  readonly lastResponseMs?: number;
  /** `ageMs` at the host's last response to a connection attempt by the leader. */
  readonly lastLeaderResponseMs?: number;
  /**
   * Set after a long silence, in which the host may have rebooted. Its kernel would then answer TCP connections again
   * without having any overlay networks, so only overlay probes count as responses.
   */
  readonly wasSilent?: boolean;
}

/** Advances the evidence by `stepMs`, given whether the host answered a TCP connection or another node's probe. */
export function nextEvidence(
  before: HostEvidence,
  stepMs: number,
  answered: { readonly connection: boolean; readonly probe: boolean },
): HostEvidence {
  const ageMs = before.ageMs + stepMs;
  if (answered.connection && !before.wasSilent)
    return { ageMs, lastResponseMs: ageMs, lastLeaderResponseMs: ageMs };
  if (answered.probe) return { ...before, ageMs, lastResponseMs: ageMs, wasSilent: false };
  return { ...before, ageMs, wasSilent: ageMs - (before.lastResponseMs ?? 0) >= goneMs };
}

export function isAnswering({ ageMs, lastResponseMs }: HostEvidence): boolean {
  return lastResponseMs !== undefined && ageMs - lastResponseMs < silentMs;
}

/**
 * Whether a previously reachable host has died. If no response was seen yet, the timeout is 50% longer, which gives a
 * new leader time for the probing nodes to connect.
 */
export function isGone({ ageMs, lastResponseMs = goneMs / 2 }: HostEvidence): boolean {
  return ageMs - lastResponseMs >= goneMs;
}

/** Whether other nodes (witnesses) should probe the host. Unnecessary while the host responds to the leader. */
export function needsWitnesses(
  { ageMs, lastLeaderResponseMs }: HostEvidence,
  isUrgent: boolean,
): boolean {
  // Unless it is urgent, let the leader try alone for the first round.
  if (lastLeaderResponseMs === undefined) return isUrgent || ageMs > 0;
  const hasMissedRound = ageMs - lastLeaderResponseMs > 1.5 * roundMs;
  return hasMissedRound;
}

/**
 * The "ip:port" addresses at which to probe the node's kernel; both an accepted and a refused connection prove it
 * alive. Uses Skep's own ports, which firewalls allow. Skips NAT and loopback addresses, where a router or the leader's
 * own kernel would respond, and addresses that DHCP has given to one of the `connected` nodes since.
 */
export function addressesToTry(node: Node, connected: readonly Node[]): string[] {
  const { status, description, managerStatus } = node;
  const ip = canonicalIp(status?.addr ?? "");
  const defaultAddresses =
    ip !== undefined && isHostIp(description, ip)
      ? [workerImagePort, defaultSwarmPort].map((port) => formatHostPort(ip, port))
      : [];
  return [...new Set(defaultAddresses.concat(managerStatus?.addr || []))].filter((address) => {
    const { host } = splitHostPort(address, 0);
    return !isLoopback(host) && !connected.some((other) => isAt(other, host));
  });
}

function isAt({ status, description }: Node, ip: string): boolean {
  // A node that has only had relayed sessions since it moved still has its old address in its status.
  return (status?.addr === ip || description?.dataPathAddress === ip) && isHostIp(description, ip);
}

// If the node does not report its addresses, assume that there is no NAT.
function isHostIp(description: Node["description"], ip: string): boolean {
  return description?.addresses?.ips.includes(ip) !== false;
}
