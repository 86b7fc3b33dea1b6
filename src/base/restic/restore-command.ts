import type { OnProgress } from "./backup-command.ts";

export interface RestoreRequest {
  readonly snapshotId: string;
  /** The folder that gets the snapshot's entries. */
  readonly target: string;
  /** restic reports the progress of a restore from 0.16 on. */
  readonly onProgress?: OnProgress;
  /** Extended attributes that restic neither sets nor removes. Versions before 0.18 ignore this. */
  readonly excludedXattrs?: readonly string[];
  /** If given, it is told of extended attributes that could not be set, and these alone do not fail the restore. */
  readonly onXattrError?: (text: string) => void;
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
  /** The first error about an extended attribute, as "PATH NAME: REASON". */
  first = "";
  #xattrCount = 0;
  #totalCount: number | undefined;

  get areAllAboutXattrs(): boolean {
    return this.#xattrCount === this.#totalCount;
  }

  add(line: string): void {
    // From 0.17 on, the lines may be JSON.
    const text = /(?:"message":"|: )xattr\.L?(?:Set|Remove) (.*?)(?:"\},"during".*)?$/.exec(
      line,
    )?.[1];
    const total = /(?:^|"message":")Fatal: There were (\d+) errors/.exec(line)?.[1];
    if (text !== undefined) {
      this.first ||= text;
      this.#xattrCount += 1;
    } else if (total !== undefined) this.#totalCount = Number(total);
  }
}
