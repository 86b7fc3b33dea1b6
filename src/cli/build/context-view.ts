import { basename, dirname } from "node:path";
import type { Entry } from "../../api/syntax/project-files/archive.ts";

/** How a build sees a folder, where that differs from the disk. Paths are absolute. */
export interface ContextView {
  /** The node keeps a copy of the folder for each name. */
  readonly name: string;
  /** What the disk lacks, with the folders that lead to it. */
  readonly added: ReadonlyMap<string, Entry & { readonly data: Buffer }>;
  isHidden(path: string): boolean;
  modeOf(path: string, mode: number, isFolder: boolean): number;
}

/** Pure: the added entries of one folder. */
export function addedIn(
  view: ContextView | undefined,
  folder: string,
): { name: string; isDirectory(): boolean }[] {
  return [...(view?.added ?? [])]
    .filter(([path]) => dirname(path) === folder)
    .map(([path, { type }]) => ({ name: basename(path), isDirectory: () => type === "folder" }));
}
