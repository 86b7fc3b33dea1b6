import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import { timestampMs } from "../../../../model/time.ts";

// When a backup replaces a copy that is unusable, usually because its node is down, the record of that copy gets the time
// of the backup. When the node returns, it gets the time of the copy's last write too.

/** Whether the copy's node has reported writes that the backup which replaced the copy lacks. */
export function hasNewerWrites({ backupAt, writtenAt }: ReplacedCopy): boolean {
  return Boolean(backupAt && writtenAt) && timestampMs(writtenAt) > timestampMs(backupAt);
}

/** Like `hasNewerWrites`, but also true while the node has not reported the last write, which an old version never does. */
export function mayHaveNewerWrites(copy: ReplacedCopy): boolean {
  return Boolean(copy.backupAt) && (!copy.writtenAt || hasNewerWrites(copy));
}
