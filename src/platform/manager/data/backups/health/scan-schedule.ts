import { chargesForRequests } from "../../../../../base/restic/access.ts";
import type { StoreView } from "../../../../../store/store-view.ts";
import { keepRuleOf } from "../../volumes/backup-order.ts";

const minuteMs = 60_000;

/** Pure: the pause between two surveys. `hasFailed` says that the last one could not list the repository. */
export function scanPauseMs(view: StoreView, hasFailed: boolean): number {
  const { spec, status } = view.cluster()?.repository ?? {};
  if (!spec || !chargesForRequests(spec) || hasFailed || status?.backupError) return minuteMs;
  // A bucket may refuse deletions for good.
  const expiring = [...view.all("volume")].find(({ backups }) => backups?.expiry?.error === "");
  return (expiring && keepRuleOf(view, expiring) !== undefined ? 10 : 120) * minuteMs;
}
