import type { Readable } from "node:stream";
import { resolveUser } from "../../runtime/container/create-container.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { folderSize } from "../volumes/folder-size.ts";
import { readArchive } from "./archive-read.ts";
import { ArchiveThread } from "./archive-thread.ts";
import type { WriteArchiveOptions } from "./archive-write.ts";
import { type ChangedPath, listChanges } from "./changes.ts";
import { type PathStat, rootedPath, statRooted } from "./container-path.ts";
import { RemoteFiles } from "./remote-files.ts";

/** Reads and writes files in containers, whether they run or not. Throws NOT_FOUND for a path that does not exist. */
export class ContainerFiles {
  readonly #runtime: ContainerRuntime;
  /** Handles paths that may block on a network file system, in a child process. */
  readonly #remote = new RemoteFiles();
  readonly #thread = new ArchiveThread();

  constructor(runtime: ContainerRuntime) {
    this.#runtime = runtime;
  }

  async stat(id: string, path: string, signal: AbortSignal): Promise<PathStat> {
    const rooted = await rootedPath(this.#runtime, id, path);
    return await (rooted.mayBlock
      ? this.#remote.stat(rooted, path, signal)
      : statRooted(rooted, path));
  }

  /** Streams a file or folder as a tar archive. */
  async read(id: string, path: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    const rooted = await rootedPath(this.#runtime, id, path);
    return rooted.mayBlock
      ? this.#remote.read(rooted, path, signal)
      : readArchive(rooted, path, signal);
  }

  /** Reads the whole root file system without its mounts. */
  async export(id: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    const root = await rootedPath(this.#runtime, id, "/");
    return readArchive(root, "/", signal, { mounts: false });
  }

  /**
   * Extracts a tar archive into a folder. With `asUser`, the files are owned by the container's configured user, if
   * any.
   */
  async write(
    id: string,
    path: string,
    archive: Readable,
    { noOverwriteDirNonDir, asUser }: WriteArchiveOptions & { readonly asUser: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    const rooted = await rootedPath(this.#runtime, id, path);
    const { user } = this.#runtime.spec(id);
    const resolvedUser =
      asUser && user !== ""
        ? resolveUser(await this.#runtime.reusable.rootfs(id), user, [])
        : undefined;
    const options = {
      noOverwriteDirNonDir,
      owner: resolvedUser && { uid: resolvedUser.uid, gid: resolvedUser.gid },
    };
    if (rooted.mayBlock) await this.#remote.write(rooted, archive, options, signal);
    else await this.#thread.write(rooted, archive, options);
  }

  /** Cancels the writes, so that they leave no temporary files. */
  async stop(): Promise<void> {
    await this.#thread.stop();
  }

  /** Lists the paths that differ from the image, for `docker diff`. */
  async changes(id: string): Promise<readonly ChangedPath[]> {
    const { upper, lower } = this.#runtime.reusable.layersOf(id);
    const mountPoints = this.#runtime.spec(id).mounts.map(({ target }) => target);
    return await listChanges({ upper, lower, mountPoints });
  }

  /** The size of the container's writable layer. */
  async writtenBytes(id: string): Promise<number> {
    return await folderSize(this.#runtime.reusable.layersOf(id).upper);
  }
}
