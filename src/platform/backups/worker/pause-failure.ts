import { backupLabels } from "../../../api/syntax/volume-labels.ts";
import { ClusterError } from "../../../base/errors.ts";
import { formatBytes } from "../../../base/size.ts";

/** An idle host lists this many entries, or copies this much, in well under a second. */
const littleEntriesMax = 20_000;
const littleBytesMax = 64 * 2 ** 20;

/** What a pause has to do. */
export interface PauseWork {
  readonly entries: number;
  /** The size of the changed files that are copied, and not cloned. */
  readonly copiedBytes: number;
}

/** What is known of a pause that has reached its limit. */
export interface FailedPause extends PauseWork {
  readonly maxPauseMs: number;
  /** Whether all writers had stopped, so that the copy began. */
  readonly wasFrozen: boolean;
  readonly loadAverage: number;
  readonly cpus: number;
}

export function isLittle({ entries, copiedBytes }: PauseWork): boolean {
  return entries <= littleEntriesMax && copiedBytes <= littleBytesMax;
}

/** The error that names why a pause was too short. */
export function pauseTooLong(pause: FailedPause): ClusterError {
  const { maxPauseMs } = pause;
  // Suggest ten times the current limit, up to an hour.
  const suggestedMinutes = Math.min(Math.ceil((10 * maxPauseMs) / 60_000), 60);
  const label = backupLabels.maxPause;
  const [cause, otherWay] = causeOf(pause);
  return new ClusterError(
    "DEADLINE_EXCEEDED",
    `the last changes could not be copied in a pause of ${maxPauseMs / 1000} s, because ${cause}; ${otherWay}allow more with the label ${label} on the service's mount, such as ${label}=${suggestedMinutes}m`,
  );
}

function causeOf(pause: FailedPause): [cause: string, otherWay: string] {
  const { entries, copiedBytes, wasFrozen, loadAverage, cpus } = pause;
  const load = `load average ${loadAverage.toFixed(1)} on ${cpus} CPUs`;
  if (!wasFrozen)
    return [`a container did not stop (${load})`, "look for a stalled disk or share, or "];
  if (copiedBytes > littleBytesMax) {
    const otherWay = "use XFS or Btrfs, where the size of a file does not lengthen the pause, or ";
    return [`${formatBytes(copiedBytes)} of files were being written`, otherWay];
  }
  if (entries > littleEntriesMax) return [`the volume has ${entries} files and folders`, ""];
  return [
    `the host's CPU or disk is overloaded (${load}), although there was little to copy`,
    "reduce its load, or ",
  ];
}
