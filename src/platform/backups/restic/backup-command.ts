import type { ResticAccess } from "./access.ts";
import type { Command } from "./process.ts";

export type OnProgress = (doneBytes: number, totalBytes: number) => void;

export interface BackupRequest {
  /**
   * Either entries of a folder, stored as "/ENTRY", or a single streamed file. `content` is called again on each retry.
   */
  readonly source:
    | { readonly folder: string; readonly entries: readonly string[] }
    | { readonly file: string; readonly content: () => AsyncIterable<Uint8Array> };
  /** Tags must not contain commas. */
  readonly tags: readonly string[];
  /** The snapshot's timestamp, truncated to whole seconds. */
  readonly timeMs?: number;
  /**
   * Files with the same path, inode, size and mtime as in this snapshot are skipped. Without a parent, all are read.
   */
  readonly parentId?: string | undefined;
  /** Compares files with the parent by path, size and mtime only. */
  readonly ignoresInodes?: boolean;
  /**
   * A folder that programs are writing to. restic sees it in place of the first entry, which must be an empty folder.
   * Files that cannot be read, such as those that vanish, are left out without an error.
   */
  readonly liveFolder?: string;
  readonly onProgress?: OnProgress;
}

/** The command line of `restic backup`. */
export function backupCommand({ host }: ResticAccess, request: BackupRequest): Command {
  const { source, tags, timeMs, parentId, ignoresInodes, liveFolder } = request;
  const args = [
    ...["backup", "--json", `--host=${host}`, ...tags.map((tag) => `--tag=${tag}`)],
    ...(timeMs === undefined ? [] : [`--time=${formatResticTime(timeMs)}`]),
    // restic's own choice of a parent goes by path and time, and might be the snapshot of another volume.
    ...(parentId === undefined ? ["--force"] : [`--parent=${parentId}`, "--ignore-ctime"]),
    ...(ignoresInodes ? ["--ignore-inode"] : []),
  ];
  if (!("folder" in source)) {
    return { args: [...args, "--stdin", `--stdin-filename=${source.file}`], input: source.content };
  }
  const [target = ""] = source.entries;
  const mount = liveFolder === undefined ? undefined : { source: liveFolder, target };
  return { args: [...args, "--", ...source.entries], cwd: source.folder, mount };
}

/** "YYYY-MM-DD hh:mm:ss" in UTC, the time zone that restic is run with. */
function formatResticTime(timeMs: number): string {
  const iso = new Date(timeMs).toISOString();
  return `${iso.slice(0, 10)} ${iso.slice(11, 19)}`;
}
