import { posix } from "node:path";

interface Place {
  readonly RepositoryMarks: readonly string[];
  readonly FolderInRepository: string;
}

/** Respells a path that is relative to a project's folder, for a project that has moved within its repository. */
export function movedPath(path: string, from: Place | undefined, to: Place | undefined): string {
  if (path === "-" || !from?.RepositoryMarks.length || !to?.RepositoryMarks.length) return path;
  const way = posix.relative(`/${to.FolderInRepository}`, `/${from.FolderInRepository}`);
  return posix.join(way, path);
}
