import type { BackupStatusJson } from "../../api/wire/volume-backup.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { timeText } from "../../client/text/volume-texts.ts";
import { adaptivePollDelay } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import type { Session, WaitFlags } from "../session.ts";
import { parseBackupChoice } from "./backup-choice.ts";

export interface VerifyOptions extends WaitFlags {
  readonly at?: string;
}

const pollMs = 500;

/** Runs `volume verify`. Ctrl-C ends only the waiting. */
export async function verifyVolume(
  session: Session,
  name: string,
  { at, detach, quiet }: VerifyOptions,
): Promise<void> {
  const query = { at: at === undefined ? undefined : parseBackupChoice(at, session.now()) };
  const { ID, Backup } = await session.client.backups.verify(name, query);
  const backup = `backup ${shortBackupId(Backup.ID)}`;
  const report = (text: string) => quiet === true || session.print(`volume ${name}: ${text}`);
  report(`restoring ${backup} of ${timeText(Backup.Time)} beside the volume`);
  if (detach === true) return;
  const read = async () => (await session.client.backups.status(name)).Verification;
  const pause = adaptivePollDelay(session.interrupted, pollMs);
  do {
    const { Running, Last } = (await withRetry(session, read)) ?? {};
    if (Running === ID) continue;
    if (Last?.ID !== ID || Last.Error !== "") {
      const reason = Last?.ID === ID ? Last.Error : "its result is no longer known: try again";
      throw new Error(`${backup} of volume ${name} is not verified: ${reason}`);
    }
    const { SameFiles, ChangedPaths, Examples } = Last;
    const more = ChangedPaths > Examples.length ? ", …" : "";
    const examples = ChangedPaths === 0 ? "" : ` (${Examples.join(", ")}${more})`;
    report(
      `${backup} is verified. Files as in the volume: ${SameFiles}. Changed since the backup: ${ChangedPaths}${examples}.`,
    );
    return;
  } while (await pause());
  session.print(
    `\nOperation continuing in background.\nUse \`skep volume backups ${name}\` to see the result.`,
  );
}

/** The notes about verification that `volume backups` prints. */
export function verifyNotes({ Verification }: BackupStatusJson): string[] {
  const { Running, Last, VerifiedAt } = Verification ?? {};
  return [
    ...(VerifiedAt ? [`a backup was last verified at ${timeText(VerifiedAt)}`] : []),
    ...(Last?.Error ? [`the last verification failed: ${Last.Error}`] : []),
    ...(Running ? ["a backup is being verified"] : []),
  ];
}
