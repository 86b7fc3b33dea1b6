import { accessAcl, attributeTitle, defaultAcl } from "../manifest/attributes.ts";

/**
 * Errors caused by a file being removed, replaced or truncated while rsync reads it: ENOENT, ENXIO, ENOTDIR, EISDIR,
 * EINVAL, ELOOP, ENODATA and ESTALE.
 */
const raceErrnos = new Set([2, 6, 20, 21, 22, 40, 61, 116]);
const exitPartial = 23;
const exitVanished = 24;

/** Collects a script's stderr lines, and uses them to interpret its exit code. */
export class RsyncErrors {
  #first = "";
  /** The first error that a retry would hit again. */
  #permanent = "";

  get hasPermanentError(): boolean {
    return this.#permanent !== "";
  }

  add(line: string): void {
    if (/^(file|directory) has vanished|^rsync warning/.test(line)) return;
    this.#first ||= line;
    const errno = /^rsync: .* \((\d+)\)$/.exec(line)?.[1];
    // EPIPE and ECONNRESET are only symptoms of another error.
    if (errno === "32" || errno === "104") return;
    const isPermanent =
      errno === undefined
        ? /overflows max-path|overly long name/.test(line)
        : !raceErrnos.has(Number(errno));
    if (isPermanent) this.#permanent ||= line;
  }

  /** Why the script has failed; undefined if it has not. `isLive` says that programs were writing to the source. */
  failure(exitCode: number, isLive: boolean): string | undefined {
    const isRace = exitCode === exitVanished || exitCode === exitPartial;
    if (exitCode === 0 || (isLive && isRace && this.#permanent === "")) return undefined;
    if (exitCode === exitVanished && this.#first === "") return "files vanished in the last pass";
    const ending = exitCode < 0 ? "rsync was killed" : `rsync ended with exit code ${exitCode}`;
    return reword((this.#permanent || this.#first || ending).replaceAll('"/data/', '"'));
  }
}

/** The bytes that a line of `--info=progress2` reports; undefined for other lines. */
export function progressOf(line: string): number | undefined {
  const bytes = /^\s*(\d+)\s+\d+%\s/.exec(line)?.[1];
  return bytes === undefined ? undefined : Number(bytes);
}

// An attribute that is too large fails with E2BIG, ENOSPC or ERANGE, which would read as if the disk were full.
function reword(line: string): string {
  if (!/ \((7|28|34)\)$/.test(line)) return line;
  const [, file, name] = /setxattr\("(.*)","(.*)"\) failed/.exec(line) ?? [];
  const [, aclFile, type] = /set_acl: \w+\("?(.*?)"?, ?ACL_TYPE_(\w+)\)/.exec(line) ?? [];
  if (file === undefined && aclFile === undefined) return line;
  const title = attributeTitle(name ?? (type === "DEFAULT" ? defaultAcl : accessAcl));
  return `"${file ?? aclFile}" would lose its ${title}, for which the target's file system has no room; remove it, or choose a node with another file system`;
}
