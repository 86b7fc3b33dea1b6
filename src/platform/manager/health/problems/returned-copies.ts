import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Timestamp } from "../../../../gen/skep/Timestamp.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs } from "../../../../model/time.ts";
import { copiesOf, hostnameOf } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { hasNewerWrites } from "../../data/volumes/newer-writes.ts";
import { problemOf } from "./problem.ts";

/** Reports each copy that has returned with writes that its replacement may lack, until it is removed or used. */
export function returnedCopyProblems(view: StoreView, volume: Volume): Problem[] {
  const { id, name, replaced } = volume;
  return replaced.filter(hasNewerWrites).flatMap((record) => {
    const { copyId } = record;
    const held = copiesOf(view.all("node"), name).find(({ copy }) => copy.id === copyId);
    if (held === undefined) return [];
    const [host, copy] = [hostnameOf(held.node), copyId.slice(0, 12)];
    const advice = [
      `read them with "skep volume cp --copy ${copy} ${id}:/ FOLDER"`,
      `or with "skep volume restore --copy ${copy} --into NEW ${id}"`,
      `go back with "skep volume use --copy ${copy} ${id} ${host}"`,
      `or delete them with "skep volume rm --cluster --copy ${copy} ${id}"`,
    ];
    const text = [factOf(id, host, record), ...advice].join("; ");
    return problemOf(volumeSubject(volume), "volume", text, `newer-writes-${copy}`);
  });
}

function factOf(
  id: string,
  host: string,
  { failoverKind, backupAt, writtenAt }: ReplacedCopy,
): string {
  const until = timeText(writtenAt);
  if (backupAt)
    return `volume ${id} was restored to ${timeText(backupAt)}, but its copy on node ${host} has newer writes, until ${until}`;
  if (failoverKind === "TRANSFER_EMPTY")
    return `volume ${id} was started empty, but its copy on node ${host} has the earlier writes, until ${until}`;
  const change =
    failoverKind === "TRANSFER_USE" ? "switched to another copy" : "filled with other data";
  return `volume ${id} was ${change}, and may lack writes that its copy on node ${host} has, until ${until}`;
}

function timeText(time: Timestamp | null | undefined): string {
  return new Date(timestampMs(time)).toISOString().replace(/\.\d+/, "");
}
