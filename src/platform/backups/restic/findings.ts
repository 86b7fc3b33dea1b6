/** What `restic check` has found in a damaged repository. */
export interface Findings {
  /** The first error line. */
  readonly text: string;
  /** The index lists data that is gone, so new backups would wrongly deduplicate against it. */
  readonly hasWrongIndex: boolean;
  /** The ids of corrupt pack files. */
  readonly packs: readonly string[];
  /** The ids, or id prefixes, of corrupt snapshot files. */
  readonly snapshots: readonly string[];
}

// What restic 0.14 to 0.18 print.
const wrongIndex =
  /^pack [\da-f]+: (does not exist|unexpected file size)|error loading index.*(invalid data|ciphertext)/;
const corruptPack =
  /^Pack ID does not match, want ([\da-f]{64})|^pack ([\da-f]{64}) contains \d+ errors/;
const corruptSnapshot = /^error: .*<snapshot\/([\da-f]+)>\)?: invalid data/;
const missingData = /not found in (index|repository)|ciphertext verification failed/;

/** The most ids to record. Any others are found by the next check, after these are repaired. */
const filesMax = 100;
const textLengthMax = 200;

/** Adds one stderr line of `restic check` to the findings. Connection errors do not count as damage. */
export function addFinding(before: Findings | undefined, line: string): Findings | undefined {
  const damagePatterns = [wrongIndex, corruptPack, corruptSnapshot, missingData];
  if (!damagePatterns.some((pattern) => pattern.test(line))) return before;
  const addCapturedIds = (known: readonly string[] | undefined, pattern: RegExp): string[] => {
    const ids = pattern.exec(line)?.slice(1).filter(Boolean) ?? [];
    return [...new Set([...(known ?? []), ...ids])].slice(0, filesMax);
  };
  const printableLine = line.replaceAll(/\p{Cc}/gu, " ").trim();
  return {
    text: before?.text ?? printableLine.slice(0, textLengthMax),
    hasWrongIndex: before?.hasWrongIndex === true || wrongIndex.test(line),
    packs: addCapturedIds(before?.packs, corruptPack),
    snapshots: addCapturedIds(before?.snapshots, corruptSnapshot),
  };
}
