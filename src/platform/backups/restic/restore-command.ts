import type { OnProgress } from "./backup-command.ts";

export interface RestoreRequest {
  readonly snapshotId: string;
  /** The folder that gets the snapshot's entries. */
  readonly target: string;
  /** restic reports the progress of a restore from 0.16 on. */
  readonly onProgress?: OnProgress;
  /** Extended attributes that restic neither sets nor removes. Versions before 0.18 ignore this. */
  readonly excludedXattrs?: readonly string[];
  /** If given, it is told of attributes and symbolic links that could not be set, and these alone do not fail the restore. */
  readonly onMetadataError?: (text: string) => void;
}

/** The arguments of `restic restore` for restic 0.`minorVersion`. */
export function restoreArguments(request: RestoreRequest, minorVersion: number): string[] {
  const { snapshotId, target, excludedXattrs = [] } = request;
  return [
    ...["restore", "--json", "--verify", `--target=${target}`],
    ...(minorVersion >= 15 ? ["--sparse"] : []),
    ...(minorVersion >= 18 ? excludedXattrs.map((name) => `--exclude-xattr=${name}`) : []),
    ...["--", snapshotId],
  ];
}

/** Reads the stderr of a restore. restic continues after an error in one file, and prints their number at the end. */
export class RestoreErrors {
  /** The first error about metadata, as "PATH NAME: REASON" or "TARGET PATH: REASON". */
  first = "";
  #metadataCount = 0;
  #totalCount: number | undefined;

  get areAllAboutMetadata(): boolean {
    return this.#metadataCount === this.#totalCount;
  }

  add(line: string): void {
    // From 0.17 on, the lines may be JSON.
    const text =
      /(?:"message":"|: )(?:xattr\.L?(?:Set|Remove)|symlink(?= .*: file name too long)) (.*?)(?:"\},"during".*)?$/.exec(
        line,
      )?.[1];
    const total = /(?:^|"message":")Fatal: There were (\d+) errors/.exec(line)?.[1];
    if (text !== undefined) {
      this.first ||= text;
      this.#metadataCount += 1;
    } else if (total !== undefined) this.#totalCount = Number(total);
  }
}
