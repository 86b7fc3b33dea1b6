import { parseRange, rangeQuery, type TimeRange } from "./range.ts";

/** Builds a page URL, as in `href("services", id)`, preserving the selected time range. */
export function href(...parts: readonly string[]): string {
  const query = currentQuery();
  return pathText(parts) + (query ? `?${query}` : "");
}

/** The current page's URL with a different time range. */
export function rangeHref(range: TimeRange): string {
  return pathText(currentPath()) + rangeQuery(range);
}

export function navigate(...parts: readonly string[]): void {
  location.hash = href(...parts);
}

export function chooseRange(range: TimeRange): void {
  location.hash = rangeHref(range);
}

/** The current URL's path segments; the inverse of `href`. */
export function currentPath(): string[] {
  const parts = location.hash.replace(/\?.*/, "").split("/").slice(1).filter(Boolean);
  try {
    return parts.map(decodeURIComponent);
  } catch {
    return parts;
  }
}

export function currentRange(): TimeRange {
  return parseRange(currentQuery());
}

export function currentQuery(): string {
  return location.hash.split("?")[1] ?? "";
}

function pathText(parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}
