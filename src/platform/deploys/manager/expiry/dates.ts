import type { StackExpiry } from "../../../../gen/skep/StackExpiry.ts";
import { isReleaseInProgress } from "../../../../model/releases.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Sets the deadline of new stack expiries, and starts the removal of due ones. `agreedMs` is the time that most nodes
 * agree on.
 */
export function planExpiryDates(view: StoreView, agreedMs: number): StackExpiry[] {
  const due = [...view.all("expiry")].filter(
    ({ at, isEnding }) => !isEnding && (at === null || timestampMs(at) <= agreedMs),
  );
  if (due.length === 0) return [];
  const busy = new Set(
    [...view.all("release")].filter(isReleaseInProgress).map(({ stack }) => stack),
  );
  return due
    .filter(({ id }) => !busy.has(id))
    .map((expiry) =>
      expiry.at === null
        ? { ...expiry, at: toTimestamp(agreedMs + expiry.lifetimeMs) }
        : { ...expiry, isEnding: true },
    );
}
