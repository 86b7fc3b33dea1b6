import { useMemo, useRef } from "preact/hooks";
import { path } from "../navigation/address.ts";
import { currentRange } from "../navigation/location.ts";
import {
  type Period,
  periodOf,
  rangeQuery,
  refreshMs,
  type TimeRange,
} from "../navigation/range.ts";
import { useStore } from "../state/store.ts";
import { type Polled, useLoaded } from "../state/use-polled.ts";

/** The time range from the URL, memoized. */
export function useRange(): TimeRange {
  useStore(path); // Re-render whenever the URL changes.
  return useMemo(currentRange, [rangeQuery(currentRange())]);
}

/** The range resolved to absolute times at the moment it was selected. For streams, which need a stable start. */
export function usePeriod(): Period {
  const range = useRange();
  return useMemo(() => periodOf(range, Date.now()), [range]);
}

/**
 * Loads and refreshes data for the selected time range. After a range change, the previous data is returned with
 * `isStale` until the new data arrives, so that the layout does not jump.
 */
export function useInRange<T, Q extends object>(
  read: (query: Q & Period) => Promise<T>,
  query: Q,
): Polled<T> & { readonly isStale: boolean } {
  const range = useRange();
  const call = useMemo(
    () => (baseQuery: Q) => read({ ...baseQuery, ...periodOf(range, Date.now()) }),
    [read, range],
  );
  const polled = useLoaded(call, [query], "", refreshMs(range, Date.now()));
  const last = useRef(polled.value);
  const isStale = polled.value === undefined && polled.error === undefined;
  if (!isStale) last.current = polled.value;
  return { ...polled, value: last.current, isStale };
}
