import { compareNames } from "../../base/lists.ts";
import { formatBytes } from "../../base/size.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatAge, parseTime, shortBackupId } from "../../client/text/units.ts";
import { backupProgressText, restoreLimitNotes, timeText } from "../../client/text/volume-texts.ts";
import { type ListingFlags, printList, type Session } from "../session.ts";
import { checkFormat } from "../text/list.ts";
import { printEvenIfIncomplete } from "./incomplete-listing.ts";
import { verifyNotes } from "./verify-volume.ts";

export interface ListBackupsOptions extends ListingFlags {
  readonly all?: boolean;
}

const columns = [
  ["ID", "ID"],
  ["VOLUME NAME", "Name"],
  ["TIME", "Time"],
  ["AGE", "Age"],
  ["SIZE", "Size"],
  ["NODE", "Node"],
] as const;

/** Runs `volume backups`. */
export async function listBackups(
  session: Session,
  name: string | undefined,
  options: ListBackupsOptions,
): Promise<void> {
  checkFormat(options.format);
  await printEvenIfIncomplete((partial) => printBackups(session, name, options, partial));
}

async function printBackups(
  session: Session,
  name: string | undefined,
  options: ListBackupsOptions,
  partial: true | undefined,
): Promise<void> {
  const { client } = session;
  const query = { all: options.all, partial };
  const backups = await (name === undefined
    ? client.backups.listAll(query)
    : client.backups.list(name, query));
  const notes = name === undefined ? [] : await notesOf(session, name, backups.length > 0);
  for (const { ID, KeptUntil } of name === undefined ? [] : backups) {
    if (KeptUntil === undefined || parseTime(KeptUntil) < session.now()) continue;
    notes.push(
      `backup ${shortBackupId(ID)} is kept at least until ${timeText(KeptUntil)}, because later ones may lack its data`,
    );
  }
  for (const { ID, Volume, Hostname } of backups.filter(({ Late }) => Late)) {
    notes.push(
      `backup ${shortBackupId(ID)} is used only by its ID: node ${Hostname} completed it while it was cut off, and volume ${Volume} continued without it`,
    );
  }
  notes.push(...restoreLimitNotes(backups));
  const rows = backups
    .sort((a, b) => compareNames(a.Volume, b.Volume))
    .map(({ ID, Volume, Time, Size, Hostname, Foreign }) => [
      shortBackupId(ID),
      Volume,
      timeText(Time),
      formatAge(session.now() - parseTime(Time)),
      formatBytes(Size),
      Foreign ? `${Hostname} (another swarm)` : Hostname,
    ]);
  printList(session, columns, rows, options);
  if (options.quiet || (options.format ?? "table") !== "table" || notes.length === 0) return;
  session.print(`\n${notes.map(escapeControl).join("\n")}`);
}

async function notesOf(session: Session, name: string, hasBackups: boolean): Promise<string[]> {
  try {
    const status = await session.client.backups.status(name);
    const { Running, Last, Next } = status;
    return [
      ...(Running ? [`a backup is running: ${backupProgressText(Running)}`] : []),
      ...(status.Error ? [`the last backup failed: ${status.Error}`] : []),
      ...(Last?.Warning ? [Last.Warning] : []),
      ...verifyNotes(status),
      ...(Next && !Running ? [`the next backup begins at ${timeText(Next)}`] : []),
    ];
  } catch (error) {
    // A deleted volume has no status, but may still have backups.
    if (hasBackups && error instanceof ApiError) return [];
    throw error;
  }
}
