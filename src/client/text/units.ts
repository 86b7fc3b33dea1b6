import { elapsedInWords } from "../../base/elapsed.ts";

/** Formats an age in milliseconds like docker: "3 minutes ago". */
export function formatAge(ms: number): string {
  return `${elapsedInWords(ms)} ago`;
}

/** Parses an RFC 3339 time as milliseconds since 1970; 0 when it is absent or Go's zero time. */
export function parseTime(text: string | undefined): number {
  return text === undefined || text.startsWith("0001-") ? 0 : Date.parse(text);
}

/** The first 12 characters of an ID or digest, without "sha256:". */
export function shortId(id: string): string {
  return id.replace(/^sha256:/, "").slice(0, 12);
}

/** Shortens the ID of a backup (a restic snapshot) as restic does. */
export function shortBackupId(id: string): string {
  return id.slice(0, 8);
}

/** Cuts a longer text to `lengthMax` characters, of which the last is "…". */
export function truncated(text: string, lengthMax: number): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text;
}
