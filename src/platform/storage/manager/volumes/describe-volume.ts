import { volumeNotePrefix } from "../../../../api/syntax/volume-note.ts";
import { formatBytes } from "../../../../base/size.ts";
import type { TransferInfo } from "../../../../gen/skep/TransferInfo.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { chooseHome, homeStateOf } from "../../../../model/volumes/home-state.ts";
import {
  faultNote,
  homeLocationText,
  undecidedNote,
} from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { transferReportOf, waitsForJob } from "./advance-transfer.ts";
import { describeWait } from "./former-host.ts";
import { homeSizeOf } from "./free-space.ts";
import { placementGroupOf } from "./placement-group.ts";
import { mustMove } from "./plan-move.ts";
import { isRestoreQueued } from "./restore-queue.ts";
import { usersOf } from "./volume-tasks.ts";

/** The `state` and `note` of a VolumeInfo. */
export interface Condition {
  readonly state: string;
  readonly note: string;
}

/** The state of a volume and an explanatory note, as shown to users. */
export function conditionOf(view: StoreView, volume: Volume): Condition {
  const { id, name, home, obstacle: blocker, failure } = volume;
  const transfer = transferInfoOf(view, volume);
  if (transfer !== null) return transferCondition(view, volume, transfer);
  if (home === null) {
    const [user] = usersOf(view, volume);
    const choice = chooseHome(view, volume, user?.next.spec ?? null);
    const note = undecidedNote(volume, choice);
    if (note !== undefined) return { state: "undecided", note };
    if (user !== undefined)
      return { state: "new", note: `${volumeNotePrefix(id)} has no data yet` };
    return volume.discardedCopyIds.length > 0
      ? {
          state: "removing",
          note: `${volumeNotePrefix(id)} is removed as soon as its nodes are reached`,
        }
      : {
          state: "lost",
          note: `${volumeNotePrefix(id)} was removed, and only old copies are left`,
        };
  }
  const state = homeStateOf(view, name, home);
  if (state.kind === "activating") {
    return {
      state: "switching",
      note: `${volumeNotePrefix(id)} is changing on node ${home.hostname}`,
    };
  }
  if (state.kind !== "ready") return { state: state.kind, note: faultNote(view, volume, state) };
  const prefix = `${homeLocationText(volume)} and must move`;
  if (blocker !== "") return { state: "blocked", note: `${prefix}, but ${blocker}` };
  const isRetried = failure !== null && mustMove(view, placementGroupOf(view, volume));
  const note = isRetried ? `${prefix}, which is tried again after: ${failure.reason}` : "";
  return { state: "ready", note };
}

/** The progress of the volume's transfer. */
export function transferInfoOf(view: StoreView, volume: Volume): TransferInfo | null {
  if (volume.transfer === null) return null;
  const { id, kind, stage, toNodeId } = volume.transfer;
  const node = view.get("node", toNodeId);
  const report = transferReportOf(volume, node);
  const totalBytes =
    report?.totalBytes || (kind === "TRANSFER_MOVE" ? homeSizeOf(view, volume) : 0);
  const copiedBytes = report?.isDone ? totalBytes : Math.min(report?.copiedBytes ?? 0, totalBytes);
  const toHostname = node ? hostnameOf(node) : toNodeId;
  const wait = describeWait(view, volume);
  return { id, kind, stage, toHostname, copiedBytes, totalBytes, ...(wait && { wait }) };
}

function transferWording(kind: TransferInfo["kind"]): { state: string; verb: string } {
  if (kind === "TRANSFER_MOVE") return { state: "moving", verb: "is moving to" };
  if (kind === "TRANSFER_RESTORE" || kind === "TRANSFER_CLONE")
    return { state: "restoring", verb: "is being restored on" };
  return { state: "switching", verb: "is switching to a copy on" };
}

function transferCondition(view: StoreView, volume: Volume, transfer: TransferInfo): Condition {
  const { kind, stage, toHostname, copiedBytes, totalBytes } = transfer;
  const isMove = kind === "TRANSFER_MOVE";
  const { state, verb } = transferWording(kind);
  const lostHost = volume.transfer?.automatic?.hostname;
  const why = lostHost ? ` by its policy, after the loss of node ${lostHost}` : "";
  const prefix = `${volumeNotePrefix(volume.id)} ${verb} node ${toHostname}${why}`;
  if (stage === "STAGE_FINAL") {
    if (transfer.wait) return { state, note: `${prefix}: ${transfer.wait}` };
    return { state, note: `${prefix}: its tasks stop${isMove ? ", and the rest is copied" : ""}` };
  }
  if (isRestoreQueued(view, volume)) return { state, note: `${prefix}, after earlier restores` };
  const amount =
    totalBytes > 0 ? `: ${formatBytes(copiedBytes)} of ${formatBytes(totalBytes)}` : "";
  const wait = waitsForJob(view, [volume]) ? ", and it waits for a job that uses it" : "";
  return { state, note: `${prefix}${amount}${wait}` };
}
