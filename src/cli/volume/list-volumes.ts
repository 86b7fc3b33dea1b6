import type { ClusterVolumeJson } from "../../api/wire/cluster-volume.ts";
import { compareNames } from "../../base/lists.ts";
import { formatBytes } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import {
  backupText,
  staleCopyCommand,
  staleCopyText,
  volumeNotes,
} from "../../client/text/volume-texts.ts";
import { filterQuery, type ListingFlags, labelsText, printList, type Session } from "../session.ts";
import { checkFormat } from "../text/list.ts";

const columns = [
  ["VOLUME NAME", "Name"],
  ["NODE", "Node"],
  ["SIZE", "Size"],
  ["USED BY", "Users"],
  ["POLICY", "Policy"],
  ["STATE", "State"],
  ["LAST BACKUP", "LastBackup"],
  ["STALE COPIES", "StaleCopies"],
  ["NOTE", "Note", "hidden"],
  ["LABELS", "Labels", "hidden"],
] as const;

/** Runs `volume ls --cluster`. */
export async function listClusterVolumes(session: Session, options: ListingFlags): Promise<void> {
  checkFormat(options.format);
  const filters = filterQuery(options.filter);
  const volumes = await session.client.clusterVolumes.list({ filters });
  const key = ({ ID, Hostname }: ClusterVolumeJson): string => `${ID} ${Hostname}`;
  volumes.sort((a, b) => compareNames(key(a), key(b)));
  const nowMs = session.now();
  const rows = options.quiet
    ? [...new Set(volumes.map(({ ID }) => ID))].map((id) => [id])
    : volumes.map((volume) => rowOf(volume, nowMs));
  printList(session, columns, rows, options);
  if (options.quiet || (options.format ?? "table") !== "table") return;
  const notes = volumes.flatMap((volume) => [
    ...volumeNotes(volume, nowMs),
    ...volume.StaleCopies.flatMap((copy) => [
      `volume ${volume.ID} has the copy ${staleCopyText(copy, nowMs)}`,
      `  to switch to it, run "${staleCopyCommand(volume.ID, copy)}"`,
    ]),
  ]);
  if (notes.length > 0) session.print(`\n${[...new Set(notes)].map(escapeControl).join("\n")}`);
}

function rowOf(volume: ClusterVolumeJson, nowMs: number): string[] {
  const hasDataOnNode = volume.NodeID !== "" && volume.Policy !== "external";
  return [
    volume.ID,
    volume.Hostname,
    hasDataOnNode ? formatBytes(volume.Size) : "",
    volume.Users.join(","),
    volume.Policy,
    volume.State,
    backupText(volume, nowMs),
    volume.StaleCopies.map(({ Hostname }) => Hostname).join(","),
    volumeNotes(volume, nowMs).join("; "),
    labelsText(volume.Labels),
  ];
}
