import type {
  ClusterVolumeJson,
  StaleCopyJson,
  TransferJson,
} from "../../api/wire/cluster-volume.ts";
import type {
  BackupStatusJson,
  RestorePlanJson,
  VolumeBackupJson,
} from "../../api/wire/volume-backup.ts";
import { elapsedInWords } from "../../base/elapsed.ts";
import { formatBytes } from "../../base/size.ts";
import { fetchLines } from "./fetch-texts.ts";
import { formatAge, parseTime, shortBackupId, shortId } from "./units.ts";

// The web console uses this file too, so it must not import Node.js modules.

/** Describes the progress of a transfer, such as "copying to node3: 40% of 1.2GB". */
export function transferText({
  Kind,
  Stage,
  Hostname,
  CopiedBytes,
  TotalBytes,
  Wait,
  Fetches,
}: TransferJson): string {
  if (Stage === "final" && Wait) return Wait;
  if (Stage === "final") {
    return Kind === "move"
      ? `stopping its tasks and copying the rest to ${Hostname}`
      : `stopping its tasks and switching to the copy on ${Hostname}`;
  }
  if (Kind === "use" || Kind === "empty") return `preparing ${Hostname}`;
  if (Kind === "move" && Fetches) return fetchLines(Fetches).lines.join("; ");
  const verb = Kind === "move" ? "copying to" : "restoring on";
  if (TotalBytes === 0) return `${verb} ${Hostname}`;
  const percent = Math.min(100, Math.floor((100 * CopiedBytes) / TotalBytes));
  return `${verb} ${Hostname}: ${percent}% of ${formatBytes(TotalBytes)}`;
}

/** The help text of `--give-up-host`. */
export const giveUpHostHelp = "go ahead although the volume's old host answers or holds a lease";

/** Describes the phase of a running backup. */
export function backupProgressText(running: BackupStatusJson["Running"]): string {
  if (running === undefined) return "waiting to begin the backup";
  const { Phase, Hostname, DoneBytes, TotalBytes } = running;
  const amount = TotalBytes > 0 ? `, ${formatBytes(DoneBytes)} of ${formatBytes(TotalBytes)}` : "";
  return {
    queued: `waiting for node ${Hostname}`,
    copying: `copying on node ${Hostname}${amount}`,
    uploading: `saving to the repository${amount}`,
    locked: "waiting for the repository, which another restic has locked",
    expiring: "removing old backups",
  }[Phase];
}

/** The age of the last backup, and whether a later one has failed; "" without either. */
export function backupText(volume: ClusterVolumeJson, nowMs: number): string {
  const { LastBackup, BackupError, RepositoryUnavailable } = volume;
  const age = LastBackup && formatAge(nowMs - parseTime(LastBackup));
  if (RepositoryUnavailable)
    return `repository unreachable${age ? ` (last good: ${age.toLowerCase()})` : ""}`;
  if (BackupError === undefined) return age ?? "";
  return age ? `failed (last good: ${age.toLowerCase()})` : "failed";
}

/** Says which backups cannot be restored exactly, in one sentence for each reason. `backups` are oldest first. */
export function restoreLimitNotes(backups: readonly VolumeBackupJson[]): string[] {
  const limited = backups.flatMap(({ ID, Volume, RestoreLimits = [] }) =>
    RestoreLimits.map(({ FileSystem, Reason }) => ({
      id: shortBackupId(ID),
      text: `of volume ${Volume} cannot be restored exactly${FileSystem && ` on ${FileSystem}`}: ${Reason}`,
    })),
  );
  return [...Map.groupBy(limited, ({ text }) => text)].map(([text, group]) => {
    const more = group.length > 1 ? ` and ${group.length - 1} earlier` : "";
    return `backup ${group.at(-1)?.id}${more} ${text}`;
  });
}

const replacementTexts = {
  move: " by a move",
  restore: " by a restore",
  use: " by a switch to another copy",
  empty: " by a new start without data",
};

/** Describes a stale copy, as in "3fa9c2d41b07 on node2, 1.2GB, set aside by a move 2 days ago, deleted in 5 days". */
export function staleCopyText(copy: StaleCopyJson, nowMs: number): string {
  const { ID, Hostname, Size, Aside, ReplacedBy, Since, ExpiresAt } = copy;
  const origin = Aside
    ? `set aside${ReplacedBy ? replacementTexts[ReplacedBy] : ""}`
    : "created on that node";
  const words = (ms: number): string => elapsedInWords(Math.max(0, ms)).toLowerCase();
  const sinceMs = parseTime(Since);
  return [
    `${shortId(ID)} on ${Hostname}`,
    formatBytes(Size),
    ...(sinceMs === 0 ? [] : [`${origin} ${words(nowMs - sinceMs)} ago`]),
    ...(ExpiresAt === undefined ? [] : [`deleted in ${words(parseTime(ExpiresAt) - nowMs)}`]),
  ].join(", ");
}

/** The command that makes a stale copy the volume's data. */
export function staleCopyCommand(volumeId: string, { ID, Hostname }: StaleCopyJson): string {
  return `skep volume use ${volumeId} ${Hostname} --copy ${shortId(ID)}`;
}

/** The sentences about a volume's state and failures. */
export function volumeNotes(volume: ClusterVolumeJson, nowMs: number): string[] {
  const { ID, Note, Failure, Transfer, BackupError } = volume;
  const notes = Note === "" ? [] : [Note];
  if (Failure !== undefined && Transfer === undefined && !Note.includes(Failure.Reason)) {
    const age = formatAge(nowMs - parseTime(Failure.At)).toLowerCase();
    notes.push(`a transfer of volume ${ID} was undone ${age}: ${Failure.Reason}`);
  }
  if (BackupError !== undefined)
    notes.push(`the last backup of volume ${ID} failed: ${BackupError}`);
  return notes;
}

/** The parameters that make a restore change exactly what the plan shows, even if a newer backup arrives. */
export function confirmedQuery({ Backup, Volumes }: RestorePlanJson) {
  return { at: Backup.ID, volumes: Volumes.map(({ ID }) => ID).join(",") };
}

/** Strips fractional seconds from an API timestamp. The result is valid for `--at`. */
export function timeText(time: string): string {
  return time.replace(/\.\d+/, "");
}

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

/** A line about a volume that is moving, or has arrived. */
export function progressLine({ ID, Hostname, Transfer, State }: ClusterVolumeJson): string {
  if (Transfer !== undefined) return `volume ${ID}: ${transferText(Transfer)}`;
  return State === "switching"
    ? `volume ${ID}: switching to ${Hostname}`
    : `volume ${ID} is on ${Hostname}`;
}
