import type { Readable } from "node:stream";
import type {
  FilesQueryJson,
  FilesReadJson,
  PresentArchiveJson,
} from "../../api/wire/project-files.ts";

/** Encrypted archives of the large files and folders of compose projects. Each archive is stored as an image. */
export interface ProjectArchives {
  /** Returns, for each key, the ID of the stack's archive image if a node can serve it, or else "". */
  find(stack: string, keys: readonly Buffer[]): Promise<string[]>;
  /** Lists the stack's archives whose content differs from the given `archives`. */
  compare(
    stack: string,
    archives: NonNullable<FilesQueryJson["Archives"]>,
    signal: AbortSignal,
  ): Promise<PresentArchiveJson[]>;
  /** Reads part of a folder's archive. Throws NOT_FOUND unless the archive belongs to the stack. */
  read(stack: string, request: FilesReadJson, signal: AbortSignal): Promise<AsyncIterable<Buffer>>;
  /** Stores an archive of exactly this size on this node, and returns the id of its image. */
  store(stack: string, archive: Readable, sizeBytes: number): Promise<string>;
}
