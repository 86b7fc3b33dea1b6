import type { LeaseTerms } from "../../../../gen/skep/LeaseTerms.ts";
import type { RenewLeasesResponse } from "../../../../gen/skep/RenewLeasesResponse.ts";

// The rules of a node's leases (decision 0221). All times are of a monotonic clock that counts from the host's boot, and
// keeps counting during a suspend.

/** The time between the stop signal and SIGKILL. */
const stopGraceMs = 10_000;
/** Tasks are killed this long before a restore can start. It covers a slow kill, and clocks that run at different rates. */
const margin = { minMs: 10_000, share: 0.1 };
/** A daemon that was not running when a lease ran out has this long after its start, or after a stall, to renew it. */
export const startGraceMs = 15_000;
/** The same for a lease that is about to run out. It must still be enforced in time, so this is a part of the margin. */
const validAtStartMinMs = margin.minMs / 2;

/** A lease as its node holds it. */
export interface HeldLease {
  readonly name: string;
  readonly copyId: string;
  /** See `CopyLease.isTask`. */
  readonly isTask?: boolean;
  readonly terms: LeaseTerms;
  /** When the request of the last renewal was sent. */
  readonly renewedAtMs: number;
  /** Once this is set, only a leader can renew the lease. */
  readonly isExpired: boolean;
}

/** What happens to the tasks that the lease covers. */
export type LeaseStep = "run" | "stop" | "kill";

export function leaseStepOf(lease: HeldLease, nowMs: number): LeaseStep {
  const overdueMs = nowMs - lease.renewedAtMs - validityMsOf(lease.terms);
  if (overdueMs >= stopGraceMs) return "kill";
  return overdueMs >= 0 || lease.isExpired ? "stop" : "run";
}

/** For how long after a renewal the tasks may run undisturbed. */
export function validityMsOf({ restoreAfterMs }: LeaseTerms): number {
  return restoreAfterMs - Math.max(margin.minMs, margin.share * restoreAfterMs) - stopGraceMs;
}

/** Applies a manager's response to a request that was sent at `sentMs`. */
export function afterResponse(
  leases: readonly HeldLease[],
  { isConfirmed, granted, revokedCopyIds }: RenewLeasesResponse,
  { sentMs, nowMs }: { readonly sentMs: number; readonly nowMs: number },
): HeldLease[] {
  const remaining = leases.flatMap((lease) => {
    if (revokedCopyIds.includes(lease.copyId)) return expiredAt(lease, nowMs);
    return isConfirmed ? [] : lease;
  });
  const renewed = granted.flatMap(({ name, copyId, terms, isTask }) =>
    terms
      ? { name, copyId, terms, ...(isTask && { isTask }), renewedAtMs: sentMs, isExpired: false }
      : [],
  );
  return [...remaining, ...renewed];
}

/** Extends a lease that is still valid, if the managers that gave no promise are no majority. */
export function afterPromises(
  lease: HeldLease,
  promisedIds: ReadonlySet<string>,
  { sentMs, nowMs }: { readonly sentMs: number; readonly nowMs: number },
): HeldLease {
  const { managers } = lease.terms;
  const others = managers.filter(({ nodeId }) => !promisedIds.has(nodeId));
  const isSafe = managers.length > 0 && others.length <= managers.length / 2;
  return isSafe && leaseStepOf(lease, nowMs) === "run" ? { ...lease, renewedAtMs: sentMs } : lease;
}

/**
 * A stored lease after a start of the daemon. The managers do not replace a host that they can reach, so a daemon that
 * was stopped for long must not stop its tasks before it has asked them.
 */
export function afterDaemonStart(lease: HeldLease, isSameBoot: boolean, nowMs: number): HeldLease {
  if (!isSameBoot) return expiredAt(lease, nowMs);
  if (lease.isExpired) return lease;
  const leftMs = leaseStepOf(lease, nowMs) === "run" ? validAtStartMinMs : startGraceMs;
  const renewedAtMs = Math.max(lease.renewedAtMs, nowMs + leftMs - validityMsOf(lease.terms));
  return { ...lease, renewedAtMs };
}

/**
 * Whether a daemon that has just stalled must ask before it enforces the lease. If only the daemon stood still, the host
 * has answered, and the lease is still good. If the machine did, its copy may have been replaced. No clock tells the two
 * apart, so the tasks are frozen meanwhile.
 */
export function isInDoubt(lease: HeldLease, nowMs: number): boolean {
  return !lease.isExpired && leaseStepOf(lease, nowMs + validAtStartMinMs) !== "run";
}

function expiredAt(lease: HeldLease, nowMs: number): HeldLease {
  const renewedAtMs = Math.min(lease.renewedAtMs, nowMs - validityMsOf(lease.terms));
  return { ...lease, renewedAtMs, isExpired: true };
}
