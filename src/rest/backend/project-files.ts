import type { Readable } from "node:stream";
import type {
  FilesQueryJson,
  FilesReadJson,
  PresentArchiveJson,
} from "../../api/wire/project-files.ts";

/** The encrypted archives of large files and folders of projects. */
export interface ProjectArchives {
  /**
   * For each key the id of an image of this stack that a node can serve, or "". Throws FAILED_PRECONDITION if nodes are
   * too old for the files of projects.
   */
  find(stack: string, keys: readonly Buffer[]): Promise<string[]>;
  /** Lists those of the stack's archives whose data differs. */
  compare(
    stack: string,
    archives: NonNullable<FilesQueryJson["Archives"]>,
    signal: AbortSignal,
  ): Promise<PresentArchiveJson[]>;
  /** A part of the archive of a folder. Throws NOT_FOUND unless the stack has it. */
  read(stack: string, wanted: FilesReadJson, signal: AbortSignal): Promise<AsyncIterable<Buffer>>;
  /** Stores an archive of exactly this size on this node, and returns the id of its image. */
  store(stack: string, archive: Readable, sizeBytes: number): Promise<string>;
}
