import type { CheckOrder } from "../../../../gen/skep/CheckOrder.ts";
import type { RepositoryStatus } from "../../../../gen/skep/RepositoryStatus.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { DataSubset } from "../../restic/maintenance.ts";

/** A repository integrity check that is due. */
export interface CheckPlan {
  /** The subsets of the repository's data to read. */
  readonly shares: readonly DataSubset[];
  /** The value of `checked_part` afterwards. */
  readonly lastPart: number;
  /** Set if a user requested the check. */
  readonly request?: CheckOrder;
}

const dayMs = 86_400_000;
/** One part of the data is read per day. With 25 parts, a month has slack for checks that fail or run long. */
const parts = 25;
const retryMs = 600_000;

/** The check to run now, if any. `idleMs` is the time since this leader's last attempt ended. */
export function nextCheck(
  status: Partial<RepositoryStatus>,
  nowMs: number,
  idleMs: number,
): CheckPlan | undefined {
  const { checkOrder: request, checkedAt, checkedPart = 0, checkError, damage } = status;
  if (request) return { shares: ["all"], lastPart: checkedPart, request };
  const daysSinceCheck = checkedAt
    ? Math.floor(Math.abs(nowMs - timestampMs(checkedAt)) / dayMs)
    : 1;
  const isTooEarly = checkError ? idleMs < retryMs : daysSinceCheck === 0 && !damage?.isNew;
  if (isTooEarly) return undefined;
  // Read everything after damage, since one part would not show whether the corrupt files are still there.
  if (daysSinceCheck >= parts || damage?.isNew || damage?.files.length)
    return { shares: ["all"], lastPart: checkedPart };
  // Read one part per elapsed day, continuing after the part that was read last. Parts count from 1.
  const shares = Array.from({ length: Math.max(daysSinceCheck, 1) }, (_, at) => ({
    part: ((checkedPart + at) % parts) + 1,
    of: parts,
  }));
  return { shares, lastPart: shares.at(-1)?.part ?? checkedPart };
}
