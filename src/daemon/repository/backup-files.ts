import { posix } from "node:path";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import type { RepositoryAccess } from "../../gen/skep/RepositoryAccess.ts";
import { dataEntry, type VolumeBackup } from "../../platform/backups/model/backup-series.ts";
import type { Restic } from "../../platform/backups/restic/restic.ts";
import type { BackupFile } from "../../rest/backend/swarm-repository.ts";

/** The limit of concurrent reads, each of which runs restic on the manager. Further requests are refused. */
const readsMax = 8;

/** Reads single paths of backups. Nothing else of the volume is read, and nothing is written to this node's disk. */
export class BackupFiles {
  readonly #restic: Pick<Restic, "entry" | "stream">;
  #reads = 0;

  constructor(restic: Pick<Restic, "entry" | "stream">) {
    this.#restic = restic;
  }

  /** `path` is relative to the volume's root. Throws NOT_FOUND, INVALID_ARGUMENT and restic's errors. */
  async open(
    access: RepositoryAccess,
    { id, volumeId }: VolumeBackup,
    path: string,
    signal: AbortSignal,
  ): Promise<BackupFile> {
    if (this.#reads >= readsMax) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `this manager is sending ${readsMax} files of backups already: try again later`,
      );
    }
    this.#reads += 1;
    let isOpen = true;
    const close = (): void => {
      if (isOpen) this.#reads -= 1;
      isOpen = false;
    };
    signal.addEventListener("abort", close, { once: true });
    try {
      // Normalized to "/a/b", or "" for the root. In a snapshot, the volume's files are under `dataEntry`.
      const pathInVolume = posix.resolve("/", path).replace(/^\/$/, "");
      const entry = await this.#restic.entry(access, id, dataEntry + pathInVolume, { signal });
      const backup = `backup ${id.slice(0, 8)} of volume ${volumeId}`;
      if (entry === undefined) {
        throw new ClusterError(
          "NOT_FOUND",
          `${backup} has no ${pathInVolume}: give the path from the top of the volume, or choose an earlier backup with --at`,
        );
      }
      if (entry.type !== "file" && entry.type !== "dir") {
        throw invalidArgument(
          `${pathInVolume} in ${backup} is a ${entry.type}: fetch a file or a folder`,
        );
      }
      const chunks = this.#restic.stream(access, id, dataEntry + pathInVolume, { signal });
      // Read the first chunk now: only an error before the first byte can be sent to the client with its message.
      const first = await chunks.next();
      async function* content(): AsyncGenerator<Buffer> {
        try {
          if (first.done !== true) yield first.value;
          yield* chunks;
        } finally {
          close();
          await chunks.return(undefined);
        }
      }
      return { isFolder: entry.type === "dir", mode: entry.mode, content: content() };
    } catch (error) {
      close();
      throw error;
    }
  }
}
