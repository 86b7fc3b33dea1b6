import type { Volume } from "../../../gen/skep/Volume.ts";
import { backupLabelProblem } from "../../../model/backups/backup-labels.ts";
import { chooseHome, homeStateOf } from "../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { capabilityBlocker } from "../../storage/manager/volumes/blockers.ts";
import { noRepositoryText } from "./repository/no-repository.ts";

/** Why no backup can begin. */
export interface BackupBlocker {
  readonly reason: string;
  /** If true, a due backup waits instead of failing. */
  readonly isTransient: boolean;
}

/** Why a backup of the volume cannot start now, if anything prevents it. */
export function backupBlocker(view: StoreView, volume: Volume): BackupBlocker | undefined {
  const { name, home, transfer, labels } = volume;
  const transient = (reason: string) => ({ reason, isTransient: true });
  const permanent = (reason: string) => ({ reason, isTransient: false });
  const noData = transient("it has no data yet");
  const switching = transient("it is just changing to another copy: try again when that has ended");
  if (!view.cluster()?.repository) return permanent(noRepositoryText);
  const isMoveStillCopying = transfer?.kind === "TRANSFER_MOVE" && transfer.stage !== "STAGE_FINAL";
  if (transfer && !isMoveStillCopying) return switching;
  // `home` locates the one valid copy of the volume's data.
  if (home === null) {
    const choice = chooseHome(view, volume, null);
    const isUndecided = choice.kind === "undecided" && choice.copies.length > 0;
    return isUndecided ? permanent('choose its valid copy with "skep volume use" first') : noData;
  }
  const state = homeStateOf(view, name, home);
  if (state.kind === "unreachable") return permanent(`node ${home.hostname} is down`);
  if (state.kind === "lost") return permanent(`its data is no longer on node ${home.hostname}`);
  if (state.kind === "outdated")
    return permanent(`its data on node ${home.hostname} is older than what the cluster has seen`);
  if (state.kind === "unfinished") return permanent(`"skep adopt" has not finished copying it`);
  if (state.kind === "activating") return switching;
  const problem =
    capabilityBlocker(state.node, "restic") ||
    capabilityBlocker(state.node, "rsync") ||
    backupLabelProblem(labels);
  if (problem !== "") return permanent(problem);
  return home.copyId === "" ? noData : undefined;
}
