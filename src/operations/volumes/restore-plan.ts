import type { RestorePlanJson } from "../../api/wire/volume-backup.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { timeText } from "./back-up-volume.ts";

/** One line for each volume that the restore would change. */
export function planLines({ Backup, Volumes }: RestorePlanJson, nowMs: number): string[] {
  return Volumes.map(({ ID, Services }) => {
    const restarts = Services.length > 0 ? `; this restarts ${Services.join(", ")}` : "";
    return `volume ${ID} gets the backup of ${timeAndAge(Backup.Time, nowMs)}${restarts}`;
  });
}

/** Formats a time with its age: "2026-03-01T14:30:00Z (3 hours old)". */
export function timeAndAge(time: string, nowMs: number): string {
  return `${timeText(time)} (${elapsedInWords(nowMs - Date.parse(time)).toLowerCase()} old)`;
}
