import type { VolumeBackupJson } from "../../api/wire/volume-backup.ts";
import { shortBackupId } from "../output/units.ts";

// The web console uses this file too, so it must not import Node.js modules.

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
