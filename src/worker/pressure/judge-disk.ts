import type { DiskFault } from "../../api/syntax/disk-faults.ts";
import type { Shortage } from "../../gen/skep/Shortage.ts";

/** Without the device's counter, only time tells a stalled disk from a busy one. */
const stalledAfterMs = { counted: 30_000, uncounted: 120_000 };

export interface DiskFacts {
  /** The error of the last probe that has ended. */
  readonly errno: string | undefined;
  /** How long the present probe has waited since the device last completed a write. */
  readonly silentMs: number;
  /** The device's counter of writes. */
  readonly writes: number | undefined;
}

/** Pure: what is wrong with the disk of a folder. A full or slow one is not sick. */
export function judgeDisk(
  folder: string,
  { errno, silentMs, writes }: DiskFacts,
): Shortage | undefined {
  const fault = (resource: DiskFault, text: string): Shortage => ({
    resource,
    isUsedUp: true,
    message: `the disk at ${folder} ${text}`,
  });
  if (silentMs >= stalledAfterMs[writes === undefined ? "uncounted" : "counted"])
    return fault("stalled disk", "has stalled: it completes no writes");
  if (errno === "EROFS") return fault("read-only disk", "has become read-only");
  return errno === "EIO" ? fault("failing disk", "fails with I/O errors") : undefined;
}
