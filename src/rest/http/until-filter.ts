import { readDurationNanos } from "../../base/duration.ts";
import { type Filters, filterList } from "./filters.ts";
import { badRequest } from "./http-error.ts";

/**
 * Parses the prune filter `until` as milliseconds since 1970: prune keeps objects that are newer. A duration ("24h",
 * "1h30m") is relative to `nowMs`. Dates and seconds since 1970 are valid too. Infinity when the filter is absent; 400
 * for anything else.
 */
export function untilFilterMs(filters: Filters, nowMs: number): number {
  const values = filterList(filters, "until");
  const [text] = values;
  if (text === undefined) return Number.POSITIVE_INFINITY;
  if (values.length > 1) throw badRequest("more than one until filter specified");
  const agoNanos = readDurationNanos(text);
  // As in Docker, "0" is the year 1970 and not now.
  if (agoNanos !== undefined && text !== "0") return nowMs - agoNanos / 1e6;
  const ms = /^\d{1,12}(\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text);
  if (Number.isNaN(ms)) throw badRequest(`failed to parse value as time or duration: "${text}"`);
  return ms;
}
