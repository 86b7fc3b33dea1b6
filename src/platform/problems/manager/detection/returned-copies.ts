import { utcTimeText } from "../../../../base/utc-time.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs } from "../../../../model/time.ts";
import { copiesOf, hostnameOf } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { mayHaveNewerWrites } from "../../../storage/manager/volumes/newer-writes.ts";
import { recentRestoreClauses, releaseClauses } from "./automatic-restores.ts";
import { problemOf } from "./problem.ts";

/**
 * Reports each copy that has returned with writes that its replacement may lack, until it is removed or used. An
 * automatic restore is an earlier stage of the same problem.
 */
export function replacedCopyProblems(view: StoreView, volume: Volume, agreedMs: number): Problem[] {
  return volume.replaced.flatMap((record) => {
    const returned = returnedCopyClauses(view, volume, record);
    const hasReturned = returned.length > 0;
    const clauses = hasReturned ? returned : recentRestoreClauses(view, volume, record, agreedMs);
    if (clauses.length === 0) return [];
    const topic = `newer-writes-${record.copyId.slice(0, 12)}`;
    const problem = problemOf(volumeSubject(volume), "volume", clauses.join("; "), topic);
    if (!record.automatic) return problem;
    if (!mayHaveNewerWrites(record)) return { ...problem, stage: "lossless" };
    return { ...problem, stage: hasReturned ? "returned" : "restored" };
  });
}

function returnedCopyClauses(view: StoreView, volume: Volume, record: ReplacedCopy): string[] {
  const { id, name } = volume;
  const held =
    mayHaveNewerWrites(record) &&
    copiesOf(view.all("node"), name).find(
      ({ copy }) => copy.id === record.copyId && copy.state === "COPY_ASIDE",
    );
  if (!held) return [];
  const [host, copy] = [hostnameOf(held.node), record.copyId.slice(0, 12)];
  return [
    factOf(id, host, record),
    `read them with "skep volume cp --copy ${copy} ${id}:/ FOLDER"`,
    `or with "skep volume restore --copy ${copy} --into NEW ${id}"`,
    `go back with "skep volume use --copy ${copy} ${id} ${host}"`,
    `or delete them with "skep volume rm --cluster --copy ${copy} ${id}"`,
    ...releaseClauses(view, volume, record),
  ];
}

function factOf(
  id: string,
  host: string,
  { failoverKind, backupAt, comparison, automatic }: ReplacedCopy,
): string {
  const verb = comparison?.outcome === "COMPARISON_DIFFERENT" ? "has" : "may have";
  if (backupAt)
    return `volume ${id} was restored${automatic ? " automatically" : ""} to ${utcTimeText(timestampMs(backupAt))}, but its copy on node ${host} ${verb} newer writes`;
  if (failoverKind === "TRANSFER_EMPTY")
    return `volume ${id} was started empty, but its copy on node ${host} has the earlier writes`;
  const change =
    failoverKind === "TRANSFER_USE" ? "switched to another copy" : "filled with other data";
  return `volume ${id} was ${change}, and may lack writes that its copy on node ${host} has`;
}
