import type { Volume } from "../../../../gen/skep/Volume.ts";
import { backupLabelProblem } from "../../../../model/backups/backup-labels.ts";
import { choiceOf, homeStateOf } from "../../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { noRepositoryText } from "../repository/no-repository.ts";
import { lackOf } from "../volumes/blockers.ts";

/** Why no backup can begin. */
export interface BackupBlocker {
  readonly reason: string;
  /** Nothing is wrong, so a backup that is due waits and does not fail. */
  readonly isTransient: boolean;
}

/** Pure: what keeps a backup of the volume from beginning now. */
export function backupBlocker(view: StoreView, volume: Volume): BackupBlocker | undefined {
  const { name, home, transfer, labels } = volume;
  const waits = (reason: string) => ({ reason, isTransient: true });
  const fails = (reason: string) => ({ reason, isTransient: false });
  const noData = waits("it has no data yet");
  const switching = waits("it is just changing to another copy: try again when that has ended");
  if (!view.cluster()?.repository) return fails(noRepositoryText);
  if (transfer && (transfer.kind !== "TRANSFER_MOVE" || transfer.stage === "STAGE_FINAL")) {
    return switching;
  }
  if (home === null) {
    const choice = choiceOf(view, volume, null);
    const isUndecided = choice.kind === "undecided" && choice.copies.length > 0;
    return isUndecided ? fails('choose its valid copy with "skep volume use" first') : noData;
  }
  const state = homeStateOf(view, name, home);
  if (state.kind === "unreachable") return fails(`node ${home.hostname} is down`);
  if (state.kind === "lost") return fails(`its data is no longer on node ${home.hostname}`);
  if (state.kind === "outdated")
    return fails(`its data on node ${home.hostname} is older than what the cluster has seen`);
  if (state.kind === "unfinished") return fails(`"skep adopt" has not finished copying it`);
  if (state.kind === "activating") return switching;
  const problem =
    lackOf(state.node, "restic") || lackOf(state.node, "rsync") || backupLabelProblem(labels);
  if (problem !== "") return fails(problem);
  return home.copyId === "" ? noData : undefined;
}
