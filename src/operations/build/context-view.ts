import { basename, dirname } from "node:path";
import type { Entry } from "../../api/syntax/project-files/archive.ts";

/** An overlay on a build context that adds files, hides files or changes their modes. Paths are absolute. */
export interface ContextView {
  /** The node caches the context separately for each view name. */
  readonly name: string;
  /** Entries that do not exist on disk, including their parent folders. */
  readonly added: ReadonlyMap<string, Entry & { readonly data: Buffer }>;
  isHidden(path: string): boolean;
  modeOf(path: string, mode: number, isFolder: boolean): number;
}

/** The added entries of one folder. */
export function addedIn(
  view: ContextView | undefined,
  folder: string,
): { name: string; isDirectory(): boolean }[] {
  return [...(view?.added ?? [])]
    .filter(([path]) => dirname(path) === folder)
    .map(([path, { type }]) => ({ name: basename(path), isDirectory: () => type === "folder" }));
}
