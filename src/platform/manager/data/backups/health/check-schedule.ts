import type { Share } from "../../../../../base/restic/maintenance.ts";
import type { CheckOrder } from "../../../../../gen/skep/CheckOrder.ts";
import type { RepositoryStatus } from "../../../../../gen/skep/RepositoryStatus.ts";
import { timestampMs } from "../../../../../model/time.ts";

/** A check that is due. */
export interface CheckPlan {
  readonly shares: readonly Share[];
  /** The value of `checked_part` afterwards. */
  readonly lastPart: number;
  /** Set if a user has asked for it. */
  readonly order?: CheckOrder;
}

const dayMs = 86_400_000;
/** One part is read each day. The rest of a month is left for checks that fail or take long. */
const parts = 25;
const retryMs = 600_000;

/** Pure: the check to make now, if any. `idleMs` is the time since this leader's last attempt has ended. */
export function nextCheck(
  status: Partial<RepositoryStatus>,
  nowMs: number,
  idleMs: number,
): CheckPlan | undefined {
  const { checkOrder: order, checkedAt, checkedPart = 0, checkError, damage } = status;
  if (order) return { shares: ["all"], lastPart: checkedPart, order };
  const days = checkedAt ? Math.floor(Math.abs(nowMs - timestampMs(checkedAt)) / dayMs) : 1;
  if (checkError ? idleMs < retryMs : days === 0 && !damage?.isNew) return undefined;
  // One part would not show whether changed files are still there.
  if (days >= parts || damage?.isNew || damage?.files.length)
    return { shares: ["all"], lastPart: checkedPart };
  const shares = Array.from({ length: Math.max(days, 1) }, (_, at) => ({
    part: ((checkedPart + at) % parts) + 1,
    of: parts,
  }));
  return { shares, lastPart: shares.at(-1)?.part ?? checkedPart };
}
