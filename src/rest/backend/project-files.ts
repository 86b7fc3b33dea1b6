import type { Readable } from "node:stream";

/** The encrypted archives of large files and folders of projects. */
export interface ProjectArchives {
  /**
   * For each key the id of an image of this stack that a node can serve, or "". Throws FAILED_PRECONDITION if nodes are
   * too old for the files of projects.
   */
  find(stack: string, keys: readonly Buffer[]): Promise<string[]>;
  /** Stores an archive of exactly this size on this node, and returns the id of its image. */
  store(stack: string, archive: Readable, sizeBytes: number): Promise<string>;
}
