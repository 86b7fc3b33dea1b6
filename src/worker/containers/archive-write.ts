import { linkSync, lstatSync, mkdirSync, type Stats, symlinkSync, unlinkSync } from "node:fs";
import { posix } from "node:path";
import { systemClock } from "../../base/clock.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { WrittenFileSystems } from "../../base/kernel/sync-file-system.ts";
import { encodePath } from "../../base/tar/file-names.ts";
import { readTar, type TarEntry } from "../../base/tar/read-tar.ts";
import type { TarHeader } from "../../base/tar/tar-header.ts";
import { createFile, setMetadata } from "../../image/layers/blocking-files.ts";
import { decompress } from "../../image/layers/decompress.ts";
import { linkTarget, makeNodeEntry, timeOf } from "../../image/layers/entry-files.ts";
import { hostOwner, type Owner } from "../../runtime/userns/id-map.ts";
import { ArchiveFolders, removeFolder } from "./archive-folders.ts";
import type { RootedPath } from "./container-path.ts";
import { hostPathOf, type Place, StagedFiles } from "./staged-files.ts";

export interface WriteArchiveOptions {
  /** Whether to refuse to replace a folder by a file, and a file by a folder. */
  readonly noOverwriteDirNonDir: boolean;
  /** Replaces the owners in the archive. */
  readonly owner?: Owner | undefined;
  /** Whether an entry gets the owner of what it replaces, or else of its folder. Existing folders keep their modes. */
  readonly inheritsOwners?: boolean;
  /** Whether new files get their names only when they are on the disk. Existing files are always replaced that way. */
  readonly isAtomic?: boolean;
  /** Whether an archive without its end marker counts as damaged. Docker's API accepts one. */
  readonly needsEnd?: boolean;
}

/** With more open folders, the staged files are committed and all folders are closed. */
const openFoldersMax = 256;
/** After this time without input, the staged files are committed. */
const pauseMs = 500;

/**
 * Unpacks a tar archive, which may be compressed, into a folder of a container. The parent folder of each entry is
 * resolved inside the container's root, so that symbolic links of a running program cannot lead to the host. Throws
 * NOT_FOUND when the folder does not exist, INVALID_ARGUMENT for a damaged archive, and PERMISSION_DENIED when the
 * container is read-only. When it resolves, all entries are on the disk. The calls block, so the daemon runs this in an
 * `ArchiveThread` or a child process.
 */
export async function writeArchive(
  rooted: RootedPath,
  source: AsyncIterable<Uint8Array>,
  options: WriteArchiveOptions,
): Promise<void> {
  if (rooted.isReadOnly) {
    throw new ClusterError("PERMISSION_DENIED", "container rootfs is marked read-only");
  }
  try {
    await new ArchiveWriter(rooted, options).write(decompress(source));
  } catch (error) {
    if (error instanceof ClusterError || (error instanceof Error && "syscall" in error))
      throw error;
    throw new ClusterError("INVALID_ARGUMENT", "the archive is damaged or not a tar file", {
      cause: error,
    });
  }
}

class ArchiveWriter {
  readonly #to: RootedPath;
  readonly #options: WriteArchiveOptions;
  readonly #folders: ArchiveFolders;
  readonly #written = new WrittenFileSystems();
  readonly #staged: StagedFiles;
  /** Set last, because each new name in a folder changes its time. */
  readonly #folderTimes = new Map<string, Date>();

  constructor(to: RootedPath, options: WriteArchiveOptions) {
    this.#to = to;
    this.#options = options;
    this.#folders = new ArchiveFolders(to.root);
    this.#staged = new StagedFiles(this.#written, to.mayBlock === true);
  }

  async write(archive: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      // Fail early unless the destination is an existing folder.
      this.#folders.open(this.#to.path);
      const chunks = onPauses(archive, () => this.#staged.commit());
      for await (const entry of readTar(chunks, { needsEnd: this.#options.needsEnd === true })) {
        await this.#writeEntry(entry);
        if (!this.#staged.isFull && this.#folders.openCount < openFoldersMax) continue;
        await this.#staged.commit();
        this.#folders.close();
      }
      await this.#staged.commit();
      for (const [path, time] of this.#folderTimes) this.#folders.setTime(path, time);
      await this.#written.sync();
    } finally {
      this.#staged.discard();
      this.#folders.close();
      await this.#written.close();
    }
  }

  async #writeEntry({ header, content }: TarEntry): Promise<void> {
    const { owner, inheritsOwners, isAtomic } = this.#options;
    const { users, mayBlock } = this.#to;
    const path = this.#pathOf(header.name);
    if (path === this.#to.path) return;
    // `users` is set if the container's user ids are remapped.
    const folderOwner = inheritsOwners ? "parent" : users && hostOwner(users);
    const folder = this.#folders.ensure(posix.dirname(path), folderOwner);
    const place = { folder, name: posix.basename(path) };
    await this.#written.add(folder.hostPath, folder.device);
    if (this.#staged.find(place)) await this.#staged.commit();
    const target = hostPathOf(place);
    const existing = lstatSync(target, { throwIfNoEntry: false });
    if (existing && this.#options.noOverwriteDirNonDir) checkSameKind(existing, header);
    const keepsFolder = header.type === "directory" && existing?.isDirectory();
    if (keepsFolder && inheritsOwners) return;
    if (header.type === "directory") this.#folderTimes.set(path, timeOf(header));
    Object.assign(header, owner);
    if (users !== undefined) Object.assign(header, hostOwner(users, header));
    if (inheritsOwners) {
      const { uid, gid } = existing ?? folder.owner;
      Object.assign(header, { uid, gid });
    }
    if (keepsFolder) return setMetadata(target, header);
    if (header.type === "link") return await this.#writeLink(place, header, existing);
    if (header.type === "file" && (isAtomic || existing?.isFile())) {
      // A network file system may ignore syncfs(2).
      const sync = mayBlock ? "now" : "later";
      const create = (temporary: Buffer) => createFile(temporary, header, content, sync);
      return await this.#staged.add(place, header.size, create);
    }
    if (existing) await this.#remove(target, existing);
    if (header.type === "file") await createFile(target, header, content, "later");
    else createOther(target, header);
  }

  async #writeLink(place: Place, header: TarHeader, existing: Stats | undefined): Promise<void> {
    const path = this.#pathOf(linkTarget(header));
    const source = { folder: this.#folders.open(posix.dirname(path)), name: posix.basename(path) };
    const staged = this.#staged.find(source);
    // The link to a staged file must not get its name before that file is on the disk either.
    if (staged && !existing?.isDirectory())
      return await this.#staged.add(place, 0, (temporary) => linkSync(staged, temporary));
    if (existing) await this.#remove(hostPathOf(place), existing);
    linkSync(hostPathOf(source), hostPathOf(place));
  }

  async #remove(target: Buffer, existing: Stats): Promise<void> {
    if (existing.isDirectory()) {
      await this.#staged.commit(); // It may contain staged files.
      removeFolder(target);
    } else unlinkSync(target);
    if (!existing.isFile()) this.#folders.forgetPaths();
  }

  // Resolving against "/" keeps ".." from leaving the destination.
  #pathOf(name: string): string {
    return posix.resolve(this.#to.path, `.${posix.resolve("/", name)}`);
  }
}

function checkSameKind(existing: Stats, { type, name }: TarHeader): void {
  const kind = (isFolder: boolean): string => (isFolder ? "directory" : "non-directory");
  const [before, after] = [kind(existing.isDirectory()), kind(type === "directory")];
  if (before !== after) throw invalidArgument(`cannot overwrite ${before} with ${after}: ${name}`);
}

/** Creates an entry that is neither a file nor a hard link. */
function createOther(target: Buffer, header: TarHeader): void {
  const { type } = header;
  if (type === "directory") mkdirSync(target, { mode: 0o755 });
  else if (type === "symlink") symlinkSync(encodePath(linkTarget(header)), target);
  else if (type === "character-device" || type === "block-device" || type === "fifo")
    makeNodeEntry(target, type, header);
  else throw invalidArgument(`entry "${header.name}" is of an unknown type`);
  setMetadata(target, header);
}

/** Passes the chunks through, and awaits `onPause` whenever the next one is late. */
async function* onPauses(
  source: AsyncIterable<Uint8Array>,
  onPause: () => Promise<void>,
): AsyncGenerator<Uint8Array> {
  const chunks = source[Symbol.asyncIterator]();
  for (;;) {
    const next = chunks.next();
    const paused = Promise.withResolvers<"pause">();
    const timer = systemClock.setTimer(pauseMs, () => paused.resolve("pause"));
    const first = await Promise.race([next, paused.promise]).finally(timer.cancel);
    if (first === "pause") await onPause();
    const { done, value } = await next;
    if (done === true) return;
    yield value;
  }
}
