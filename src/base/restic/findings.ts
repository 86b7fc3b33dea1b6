/** What `restic check` has found in a damaged repository. */
export interface Findings {
  /** The first complaint. */
  readonly text: string;
  /** The index promises data that is gone, so new backups would not store it again. */
  readonly hasWrongIndex: boolean;
  /** The ids of pack files whose content has changed. */
  readonly packs: readonly string[];
  /** The ids of snapshots whose own file has changed, or their beginnings. */
  readonly snapshots: readonly string[];
}

// What restic 0.14 to 0.18 print.
const wrongIndex =
  /^pack [\da-f]+: (does not exist|unexpected file size)|error loading index.*(invalid data|ciphertext)/;
const changedPack =
  /^Pack ID does not match, want ([\da-f]{64})|^pack ([\da-f]{64}) contains \d+ errors/;
const changedSnapshot = /^error: .*<snapshot\/([\da-f]+)>\)?: invalid data/;
const missingData = /not found in (index|repository)|ciphertext verification failed/;

/** Further files are found once these have been repaired. */
const filesMax = 100;
const textLengthMax = 200;

/** Pure: the findings after one more line of the standard error. A server that fails to answer is no finding. */
export function withLine(before: Findings | undefined, line: string): Findings | undefined {
  if (
    ![wrongIndex, changedPack, changedSnapshot, missingData].some((pattern) => pattern.test(line))
  ) {
    return before;
  }
  const add = (known: readonly string[] | undefined, pattern: RegExp): string[] => {
    const ids = pattern.exec(line)?.slice(1).filter(Boolean) ?? [];
    return [...new Set([...(known ?? []), ...ids])].slice(0, filesMax);
  };
  return {
    text:
      before?.text ??
      line
        .replaceAll(/\p{Cc}/gu, " ")
        .trim()
        .slice(0, textLengthMax),
    hasWrongIndex: before?.hasWrongIndex === true || wrongIndex.test(line),
    packs: add(before?.packs, changedPack),
    snapshots: add(before?.snapshots, changedSnapshot),
  };
}
