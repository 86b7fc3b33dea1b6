import { existsSync } from "node:fs";
import { beginCursor, hasCursor } from "./log-cursor.ts";

// A log of the driver journald that has no cursor file (the record of how far the daemon has forwarded) belongs to a
// conmon that was started to write to journald itself. Forwarding it too would duplicate its lines.

export function isSentByConmon(driver: string, logPath: string): boolean {
  return driver === "journald" && !hasCursor(logPath);
}

/** Creates the log's cursor, positioned after the output that conmon has already sent. */
export function takeOverJournal(logPath: string, nowMs: number): void {
  beginCursor(logPath, existsSync(logPath) ? nowMs : 0);
}
