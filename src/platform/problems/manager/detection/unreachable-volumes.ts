import { elapsedInWords } from "../../../../base/elapsed.ts";
import { utcTimeText } from "../../../../base/utc-time.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { backupDoubtOf } from "../../../../model/backups/repository-state.ts";
import { isSwitchedOff } from "../../../../model/stopped-service.ts";
import { timestampMs } from "../../../../model/time.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import {
  isHostAnswering,
  unreachableAdvice,
  unreachableText,
} from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { describeOutlook } from "../../../backups/manager/auto-restore/describe-outlook.ts";
import { conditionOf } from "../../../storage/manager/volumes/describe-volume.ts";
import { restorePolicyOf } from "../../../storage/manager/volumes/restore-coverage.ts";
import { usersOf } from "../../../storage/manager/volumes/volume-tasks.ts";
import { isReportedDown } from "./node-problems.ts";
import { problemOf } from "./problem.ts";

export const unreachableTopic = "unreachable";

/** For a volume in use whose host is lost, says how old its backup is, and who will restore it. */
export function unreachableVolumeProblems(
  view: StoreView,
  volume: Volume,
  agreedMs: number,
): Problem[] {
  if (!isReportedUnreachable(view, volume)) return [];
  // The message about the problem's end repeats only the first clause, which must not say how it ends.
  const problem = (...clauses: string[]) => {
    const text = [unreachableText(view, volume), ...clauses].join("; ");
    return problemOf(volumeSubject(volume), "volume", text, unreachableTopic);
  };
  const backup = backupText(volume, backupDoubtOf(view.cluster(), volume), agreedMs);
  const outlook = describeOutlook(view, volume);
  if (outlook) {
    const { text, ...course } = outlook;
    return [{ ...problem(backup, text), ...course }];
  }
  // A user is replacing the data, and needs no alert about that.
  if (volume.transfer) return [problem(conditionOf(view, volume).note)];
  const clauses = volume.backups?.lastAt
    ? [backup, "Skep will not restore it, because it has no restore-after policy"]
    : [backup];
  return [{ ...problem(...clauses, unreachableAdvice(view, volume)), stage: "manual" }];
}

/** Whether the volume has such a problem. */
export function isReportedUnreachable(view: StoreView, volume: Volume): boolean {
  const node = view.get("node", volume.home?.nodeId ?? "");
  if (volume.home === null || !isDown(node)) return false;
  // The tasks of a host that answers run on, so only a policy raises the question of a restore.
  if (isHostAnswering(view, volume) && !restorePolicyOf(view, volume)) return false;
  const isNodeReported = node !== undefined && isReportedDown(view, node);
  return usersOf(view, volume).some(({ service }) => isNodeReported || !isSwitchedOff(service));
}

function backupText({ backups }: Volume, doubt: string, agreedMs: number): string {
  if (!backups?.lastAt)
    return doubt ? `its backups are unknown, because ${doubt}` : "it has no known backup";
  const atMs = timestampMs(backups.lastAt);
  const age = elapsedInWords(agreedMs - atMs).toLowerCase();
  return `its last backup is ${age} old, from ${utcTimeText(atMs)}${doubt && `, but ${doubt}`}`;
}
