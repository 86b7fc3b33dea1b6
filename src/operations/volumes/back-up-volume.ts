import type { Session, WaitFlags } from "../../cli/session.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { backupProgressText } from "../../client/text/volume-texts.ts";
import { adaptivePollDelay } from "../pause.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";

const pollMs = 300;

/** Runs `volume backup`. Ctrl-C ends only the waiting. */
export async function backUpVolume(
  session: Session,
  name: string,
  { detach, quiet }: WaitFlags,
): Promise<void> {
  const { ID } = await session.client.backups.start(name);
  if (detach === true) return session.print(name);
  const showProgress = progressReporter(session);
  const pause = adaptivePollDelay(session.interrupted, pollMs);
  do {
    const status = await withRetry(session, () => session.client.backups.status(name));
    const { Pending, Last, Running } = status;
    if (!Pending.includes(ID)) {
      if (status.Error !== "" || Last === undefined) {
        throw new Error(`the backup of volume ${name} failed: ${status.Error || "it was removed"}`);
      }
      const id = shortBackupId(Last.ID);
      const paused = `its containers paused for ${(Last.Pause / 1e9).toFixed(1)} s`;
      if (quiet === true) session.print(id);
      else showProgress([`volume ${name}: backup ${id} shows ${timeText(Last.Time)}; ${paused}`]);
      if (Last.Warning !== "") session.warn(escapeControl(Last.Warning));
      return;
    }
    if (quiet !== true) showProgress([`volume ${name}: ${backupProgressText(Running)}`]);
  } while (await pause());
  session.print(
    `\nOperation continuing in background.\nUse \`skep volume backups ${name}\` to check progress.`,
  );
}

/** Strips fractional seconds from an API timestamp. The result is valid for `--at`. */
export function timeText(time: string): string {
  return time.replace(/\.\d+/, "");
}
