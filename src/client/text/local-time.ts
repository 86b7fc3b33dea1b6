/** Formats an instant in local time: "2026-03-01 14:30:05". Callers should show the zone nearby. */
export function localTime(atMs: number): string {
  return new Date(atMs + offsetMs(atMs)).toISOString().slice(0, -".000Z".length).replace("T", " ");
}

/** This machine's zone at a moment: "UTC" or "UTC+01:00". It changes with daylight saving time. */
export function zoneName(atMs: number): string {
  const offset = offsetMs(atMs);
  if (offset === 0) return "UTC";
  const hoursAndMinutes = new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return `UTC${offset < 0 ? "-" : "+"}${hoursAndMinutes}`;
}

/** Formats as "2026-03-01 14:30:05 UTC+01:00", which all time flags accept as input. */
export function zonedTime(atMs: number): string {
  return `${localTime(atMs)} ${zoneName(atMs)}`;
}

function offsetMs(atMs: number): number {
  return -new Date(atMs).getTimezoneOffset() * 60_000;
}
