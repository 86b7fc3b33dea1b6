/** A moment by the clock of this machine: "2026-03-01 14:30:05". Name the zone beside it, or above its table. */
export function localTime(atMs: number): string {
  return new Date(atMs + offsetMs(atMs)).toISOString().slice(0, -5).replace("T", " ");
}

/** This machine's zone at a moment: "UTC" or "UTC+01:00". It changes with daylight saving time. */
export function zoneName(atMs: number): string {
  const offset = offsetMs(atMs);
  if (offset === 0) return "UTC";
  return `UTC${offset < 0 ? "-" : "+"}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`;
}

/** "2026-03-01 14:30:05 UTC+01:00", which every flag for a time takes back. */
export function zonedTime(atMs: number): string {
  return `${localTime(atMs)} ${zoneName(atMs)}`;
}

function offsetMs(atMs: number): number {
  return -new Date(atMs).getTimezoneOffset() * 60_000;
}
