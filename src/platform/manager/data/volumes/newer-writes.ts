import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { timestampMs } from "../../../../model/time.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../../store/store-view.ts";

// A failover replaces a home copy that is unusable, usually because its node is down. The record of that copy says so,
// and gets the time of the copy's last write when the node returns.

/** Whether replacing the home copy now is a failover. Whoever replaces a usable copy means to drop its writes. */
export function isFailover(view: StoreView, { name, home }: Volume): boolean {
  return home !== null && !["ready", "activating"].includes(homeStateOf(view, name, home).kind);
}

/** Whether the copy's node has reported writes that its replacement may lack. Only a backup is known to have some. */
export function hasNewerWrites({ failoverKind, backupAt, writtenAt }: ReplacedCopy): boolean {
  if (!failoverKind || !writtenAt) return false;
  return !backupAt || timestampMs(writtenAt) > timestampMs(backupAt);
}

/** Like `hasNewerWrites`, but also true while the node has not reported the last write. */
export function mayHaveNewerWrites(copy: ReplacedCopy): boolean {
  return Boolean(copy.failoverKind) && (!copy.writtenAt || hasNewerWrites(copy));
}
