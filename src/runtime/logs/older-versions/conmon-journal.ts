import { existsSync } from "node:fs";
import { beginCursor, hasCursor } from "../forward/log-cursor.ts";

// In runs that an older daemon has started, conmon sends the output to the journal itself. Their logs have no cursor.

export function isSentByConmon(driver: string, logPath: string): boolean {
  return driver === "journald" && !hasCursor(logPath);
}

/** Gives a log its first cursor, behind what conmon has sent. */
export function takeOverJournal(logPath: string, nowMs: number): void {
  beginCursor(logPath, existsSync(logPath) ? nowMs : 0);
}
