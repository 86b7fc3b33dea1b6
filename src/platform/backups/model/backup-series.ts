import { ClusterError, invalidArgument } from "../../../base/errors.ts";
import type { AbandonedBackup } from "../../../gen/skep/AbandonedBackup.ts";
import type { KeptHostname } from "../../../gen/skep/KeptHostname.ts";
import type { RestoreLimit } from "../../../gen/skep/RestoreLimit.ts";
import { limitTagName, parseLimitTags } from "../../../model/backups/restore-limits.ts";
import { parseHostnameTags } from "../../../model/backups/saved-hostnames.ts";
import type { ResticAccess } from "../restic/access.ts";
import type { Snapshot } from "../restic/output.ts";
import { holdsAmong } from "./holds.ts";
import { isLateAmong } from "./late-backups.ts";
import { isReceipt, orderOf, pairsOf, receiptTag, tagOf, tagsOf } from "./snapshot-tags.ts";

// restic saves a snapshot even when it could not read some files, and cannot retag a snapshot while other backups run.
// A backup therefore consists of two snapshots with the same "pair=" tag: the data, and a tiny commit marker (tagged
// "receipt") that is written once restic has reported success. Data without a receipt is incomplete. Volumes that are
// backed up at the same instant share the pair id.

const volumeTag = "skep-volume";

/** The name of the volume's folder in a snapshot. */
export const dataEntry = "_data";

/** The only file in a receipt. */
export const receiptFile = "receipt";

/** Marks a receipt whose file is the manifest of the data: a list of all files with their metadata. */
export const manifestTag = "manifest=1";

/** A complete backup of a volume. */
export interface VolumeBackup extends BackupReceipt {
  /** restic's id of the snapshot with the data. */
  readonly id: string;
  readonly volumeId: string;
  readonly pair: string;
  /** The point in time that the backup captures, with a precision of seconds. */
  readonly timeMs: number;
  /** Whether another swarm created the backup. Backups inherited through a swarm restore are not foreign. */
  readonly isForeign: boolean;
  /** Set if a lost host completed the backup, and the volume continued without it (`late-backups.ts`). */
  readonly isLate?: true;
  /** The backup does not expire before this time. Set if the volume was later replaced or lost half of its data. */
  readonly heldUntilMs?: number | undefined;
  /** restic's id of the receipt, if that has a manifest. Those of older versions have none. */
  readonly manifestId?: string;
  /** The hostnames of the tasks that wrote the data, if they keep theirs. */
  readonly writers?: readonly KeptHostname[];
  /** What a restore cannot keep. */
  readonly limits?: readonly RestoreLimit[];
}

/** The metadata in the tags of a receipt. */
export interface BackupReceipt {
  readonly hostname: string;
  /** The apparent size of all files, including sparse holes. */
  readonly sizeBytes: number;
  readonly diskBytes: number;
  /** The ids of the other volumes that were saved at the same instant. */
  readonly companions: readonly string[];
  /** The stack that owned the volume; "" if none did, or the backup does not say. */
  readonly stack?: string;
}

/** Which backup a user wants. Without either field it is the latest. */
export interface BackupChoice {
  /** An id or id prefix. */
  readonly id?: string;
  /** Selects the latest backup at or before this time. */
  readonly atMs?: number;
}

/** The restic host names of this swarm, and of the swarms from which it was restored. */
type Hosts = Pick<ResticAccess, "host" | "earlierHosts">;

/** The tags common to all snapshots of a volume. An empty `volumeId` matches all volumes. */
export function seriesTags(volumeId: string): string[] {
  return volumeId === "" ? [volumeTag] : [volumeTag, `volume=${volumeId}`];
}

/** The tags of the snapshot with the data. `pair` is random. */
export function dataTags(volumeId: string, pair: string): string[] {
  return [...seriesTags(volumeId), `pair=${pair}`];
}

export function receiptTags(volumeId: string, pair: string, receipt: BackupReceipt): string[] {
  const node = receipt.hostname.replaceAll(/[^\w.-]/g, "_");
  const sizes = [`size=${receipt.sizeBytes}`, `disk=${receipt.diskBytes}`];
  const companions = receipt.companions.map((id) => `with=${id}`);
  const stack = receipt.stack ? [`stack=${receipt.stack.replaceAll(/[^\w.-]/g, "?")}`] : [];
  return [
    ...dataTags(volumeId, pair),
    receiptTag,
    ...stack,
    `node=${node}`,
    ...sizes,
    ...companions,
  ];
}

/** The complete backups among snapshots, in the order in which they were made. */
export function backupsAmong(
  snapshots: readonly Snapshot[],
  hosts: Hosts,
  lateRuns: (volumeId: string) => readonly AbandonedBackup[] = () => [],
): VolumeBackup[] {
  const complete = pairsOf(snapshots);
  // The swarm from which this one was restored may still be running. Its backups of a volume count as inherited only up
  // to this swarm's first backup of that volume.
  const firstOwnOrders = new Map<string, number>();
  for (const { data } of complete) {
    const volumeId = tagOf(data, "volume");
    if (data.host === hosts.host && !firstOwnOrders.has(volumeId))
      firstOwnOrders.set(volumeId, orderOf(data));
  }
  const holds = holdsAmong(snapshots.filter(({ host }) => host === hosts.host));
  return complete.map(({ data, receipt }) => {
    const { id, timeMs, host } = data;
    const volumeId = tagOf(data, "volume");
    const writers = parseHostnameTags(tagsOf(receipt, "hostname"));
    const limits = parseLimitTags(tagsOf(receipt, limitTagName));
    const isInherited =
      hosts.earlierHosts.includes(host) &&
      orderOf(data) <= (firstOwnOrders.get(volumeId) ?? Infinity);
    return {
      id,
      volumeId,
      timeMs,
      isForeign: host !== hosts.host && !isInherited,
      ...(isLateAmong(lateRuns(volumeId), { dataId: tagOf(receipt, "data"), timeMs }) && {
        isLate: true,
      }),
      pair: tagOf(data, "pair"),
      companions: tagsOf(receipt, "with"),
      stack: tagOf(receipt, "stack"),
      heldUntilMs: holds.get(tagOf(data, "pair")),
      hostname: tagOf(receipt, "node"),
      sizeBytes: Number(tagOf(receipt, "size")) || 0,
      diskBytes: Number(tagOf(receipt, "disk")) || 0,
      ...(receipt.tags.includes(manifestTag) && { manifestId: receipt.id }),
      ...(writers.length > 0 && { writers }),
      ...(limits.length > 0 && { limits }),
    };
  });
}

/** Whether the backup can be the latest one, or be chosen by time. Any other is used only by its id. */
export function isInHistory({ isForeign, isLate }: VolumeBackup): boolean {
  return !isForeign && !isLate;
}

/** Chooses among the backups of one volume, which are oldest first. Throws NOT_FOUND or INVALID_ARGUMENT. */
export function chooseBackup(
  volumeId: string,
  backups: readonly VolumeBackup[],
  { id, atMs }: BackupChoice,
): VolumeBackup {
  const ownBackups = backups.filter(isInHistory);
  const matching =
    id === undefined
      ? ownBackups.filter(({ timeMs }) => timeMs <= (atMs ?? Infinity)).slice(-1)
      : backups.filter((backup) => backup.id.startsWith(id));
  const [found, other] = matching;
  if (other !== undefined) {
    const text = `several backups of volume ${volumeId} begin with ${id}: give more digits`;
    throw invalidArgument(text);
  }
  if (found !== undefined) return found;
  const missing = (text: string) => new ClusterError("NOT_FOUND", `volume ${volumeId} has ${text}`);
  const list = `"skep volume backups ${volumeId}"`;
  if (id !== undefined) throw missing(`no backup ${id}: ${list} lists them`);
  const [oldest] = ownBackups;
  if (oldest !== undefined) {
    const [requested, first] = [atMs ?? 0, oldest.timeMs].map((ms) => new Date(ms).toISOString());
    throw missing(`no backup from ${requested} or before: the oldest is from ${first}`);
  }
  if (backups.some(({ isLate }) => isLate))
    throw missing(
      `only a backup that a lost host made of its earlier data: ${list} shows the ID to give with --at`,
    );
  throw missing(
    backups.length === 0
      ? 'no backup in the repository: "skep volume backups" lists those of all volumes'
      : `only backups that another swarm has made: find one with "skep volume backups --all ${volumeId}", and give its ID with --at`,
  );
}

/** Whether the swarm `host` has a complete backup with this id. Searches newest first, so recent backups are cheap. */
export function hasOwnBackup(snapshots: readonly Snapshot[], host: string, id: string): boolean {
  const data = snapshots.findLast((snapshot) => snapshot.id.startsWith(id));
  if (data?.host !== host || isReceipt(data)) return false;
  const requiredTags = [receiptTag, ...dataTags(tagOf(data, "volume"), tagOf(data, "pair"))];
  return (
    snapshots.findLastIndex(({ tags }) => requiredTags.every((tag) => tags.includes(tag))) >= 0
  );
}

/** The snapshots of a volume. An empty `volumeId` matches all volumes. */
export function seriesOf(snapshots: readonly Snapshot[], volumeId: string): Snapshot[] {
  const requiredTags = seriesTags(volumeId);
  return snapshots.filter(({ tags }) => requiredTags.every((tag) => tags.includes(tag)));
}
