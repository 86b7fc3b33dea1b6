import { parseRange, rangeQuery, type TimeRange } from "./range.ts";

/** The address of a page, as in `href("services", id)`. It keeps the range of time. */
export function href(...parts: readonly string[]): string {
  const query = location.hash.split("?")[1];
  return pathText(parts) + (query ? `?${query}` : "");
}

/** The address of this page with another range of time. */
export function rangeHref(range: TimeRange): string {
  return pathText(currentPath()) + rangeQuery(range);
}

export function navigate(...parts: readonly string[]): void {
  location.hash = href(...parts);
}

export function chooseRange(range: TimeRange): void {
  location.hash = rangeHref(range);
}

/** The parts of the current address, as they were passed to `href`. */
export function currentPath(): string[] {
  const parts = location.hash.replace(/\?.*/, "").split("/").slice(1).filter(Boolean);
  try {
    return parts.map(decodeURIComponent);
  } catch {
    return parts;
  }
}

export function currentRange(): TimeRange {
  return parseRange(location.hash.split("?")[1] ?? "");
}

function pathText(parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}
