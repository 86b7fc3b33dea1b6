import type { StoreView } from "../../../../store/store-view.ts";
import { chargesForRequests } from "../../restic/access.ts";
import { retentionRuleOf } from "../backup-command.ts";

const minuteMs = 60_000;

/**
 * The interval between repository scans, which is longer if requests cost money. `hasFailed` refers to the last scan.
 */
export function scanIntervalMs(view: StoreView, hasFailed: boolean): number {
  const { spec, status } = view.cluster()?.repository ?? {};
  if (!spec || !chargesForRequests(spec) || hasFailed || status?.backupError) return minuteMs;
  // Failed expiries do not shorten the interval, since a bucket may refuse deletions permanently.
  const expiring = [...view.all("volume")].find(({ backups }) => backups?.expiry?.error === "");
  const hasPendingExpiry = expiring && retentionRuleOf(view, expiring) !== undefined;
  return (hasPendingExpiry ? 10 : 120) * minuteMs;
}
