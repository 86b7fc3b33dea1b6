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

/** The range of time in the address. It keeps its identity until it changes. */
export function useRange(): TimeRange {
  useStore(path);
  return useMemo(currentRange, [rangeQuery(currentRange())]);
}

/** The range as it was when it was chosen, for a stream that goes on by itself. */
export function usePeriod(): Period {
  const range = useRange();
  return useMemo(() => periodOf(range, Date.now()), [range]);
}

/**
 * Reads something for the range of time, and keeps it current. The answer for the previous range stays, as `isStale`,
 * until the next one is there, so that the page does not jump.
 */
export function useInRange<T, Q extends object>(
  read: (query: Q & Period) => Promise<T>,
  query: Q,
): Polled<T> & { readonly isStale: boolean } {
  const range = useRange();
  const call = useMemo(
    () => (asked: Q) => read({ ...asked, ...periodOf(range, Date.now()) }),
    [read, range],
  );
  const polled = useLoaded(call, [query], "", refreshMs(range, Date.now()));
  const last = useRef(polled.value);
  const isStale = polled.value === undefined && polled.error === undefined;
  if (!isStale) last.current = polled.value;
  return { ...polled, value: last.current, isStale };
}
