/** Pre-uploads are repeated while each leaves less than this fraction of the changes before it. */
const convergenceRatio = 0.5;

export interface SpaceFacts {
  /** The disk usage of the changed files that would have to be copied. */
  readonly neededBytes: number;
  /** The part of that in files that are being written, which a pre-upload cannot help with. */
  readonly recentBytes: number;
  /** The free space that the backup may take. */
  readonly usableBytes: number;
  /** `neededBytes` before the last pre-upload; Infinity if there was none. */
  readonly neededBeforeBytes: number;
}

/**
 * Decides how the changed files get into the repository. They are simply copied if that takes at most half of the
 * space, which leaves the rest to the application and to other backups.
 */
export function planSpace({
  neededBytes,
  recentBytes,
  usableBytes,
  neededBeforeBytes,
}: SpaceFacts): "copy" | "pre-upload" | "fail" {
  if (neededBytes <= usableBytes / 2) return "copy";
  const fits = neededBytes <= usableBytes;
  const isConverging = neededBytes < convergenceRatio * neededBeforeBytes;
  const wouldHelp = recentBytes <= (fits ? convergenceRatio * neededBytes : usableBytes);
  if (isConverging && wouldHelp) return "pre-upload";
  return fits ? "copy" : "fail";
}
