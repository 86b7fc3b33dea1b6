import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { unavoidableLossOf } from "../../../../model/backups/restore-limits.ts";
import { timestampMs } from "../../../../model/time.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf } from "./problem.ts";

/** How long an accepted loss is listed, so that the next working day begins with it. */
const acceptedLossTtlMs = 86_400_000;

/** Reports a backup that no other node can restore exactly, and a loss that an automatic restore has accepted. */
export function metadataLossProblems(view: StoreView, volume: Volume, agreedMs: number): Problem[] {
  const { id, replaced, home } = volume;
  const problems: Problem[] = [];
  const reason = home && view.cluster()?.repository && unavoidableLossOf(view.all("node"), volume);
  if (reason) {
    const text = `the last backup of volume ${id} cannot be restored exactly on another node: ${reason}; ${limitRemedy(id)}`;
    problems.push(problemOf(volumeSubject(volume), "backup", text, "restore-limit"));
  }
  const restore = replaced.findLast(({ automatic }) => automatic?.metadataLoss);
  if (restore && agreedMs - timestampMs(restore.at) <= acceptedLossTtlMs) {
    const text = `Skep has restored volume ${id} without all of its metadata, because no node could keep it: ${restore.automatic?.metadataLoss}`;
    problems.push(problemOf(volumeSubject(volume), "volume", text, "metadata-loss"));
  }
  return problems;
}

/** How to get a backup that can be restored exactly. */
export function limitRemedy(volumeId: string): string {
  return `add a node that can store that file; or change the file, and run "skep volume backup ${volumeId}"`;
}
