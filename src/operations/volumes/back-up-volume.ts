import { escapeControl } from "../../client/text/escape-control.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { backupProgressText, timeText } from "../../client/text/volume-texts.ts";
import { adaptivePollDelay } from "../pause.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";

const pollMs = 300;

/** Backs a volume up, and resolves with the backup's short ID if it has waited for it. Ctrl-C ends only the waiting. */
export async function backUpVolume(
  session: OperationSession,
  name: string,
  { detach, quiet }: WaitChoice,
): Promise<string | undefined> {
  const { ID } = await session.client.backups.start(name);
  if (detach === true) return undefined;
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
      if (quiet !== true)
        showProgress([`volume ${name}: backup ${id} shows ${timeText(Last.Time)}; ${paused}`]);
      if (Last.Warning !== "") session.emit(warning(escapeControl(Last.Warning)));
      return id;
    }
    if (quiet !== true) showProgress([`volume ${name}: ${backupProgressText(Running)}`]);
  } while (await pause());
  session.emit(
    notice(
      `\nOperation continuing in background.\nUse \`skep volume backups ${name}\` to check progress.`,
    ),
  );
  return undefined;
}
