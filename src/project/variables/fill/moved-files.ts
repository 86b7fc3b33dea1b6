import { join, resolve } from "node:path";
import type { InputFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { isDotenvFile, isEnvFile } from "../env-texts.ts";
import type { Checkout } from "../read-inputs.ts";
import { importedAt } from "../stored-files.ts";
import { digestsOf, type Store } from "./source-records.ts";

/** An env file that a deploy reads. `Text` is undefined if the checkout lacks it. */
export type ReadFile = Pick<InputFileJson, "Kind" | "Path"> & { readonly Text: string | undefined };

/**
 * Moves each stored file that the last deploy read, and this one reads under another path, together with its sources.
 * Otherwise a rename would bring back the values that were replaced since.
 */
export function withMovedFiles(
  store: Store,
  last: Pick<InputsJson, "Files" | "FolderInRepository">,
  files: readonly ReadFile[],
  { folder, folderInRepository, owner, readText }: Checkout,
): Store {
  // Pipes and temporary files get a new path each time.
  const isOutside = (path: string) => join(folderInRepository, path).startsWith("../");
  const isMoved = (from: InputFileJson, to: ReadFile) => {
    if (join(last.FolderInRepository, from.Path) === join(folderInRepository, to.Path)) return true;
    if (to.Text === undefined || digestsOf(store, owner, from.Path).size === 0) return false;
    if (isOutside(from.Path)) return isOutside(to.Path);
    return readText(resolve(folder, from.Path), true) === undefined;
  };
  const unread = last.Files.filter(
    (file) => isEnvFile(file) && !files.some(({ Path }) => Path === file.Path),
  );
  return files.reduce((moved, to) => {
    if (importedAt(moved, to.Path)) return moved;
    const from = unread.find(
      (file) =>
        importedAt(moved, file.Path) &&
        isDotenvFile(file) === isDotenvFile(to) &&
        isMoved(file, to),
    );
    return from ? withPath(moved, from.Path, to.Path) : moved;
  }, store);
}

function withPath(store: Store, from: string, to: string): Store {
  const move = <T extends { readonly Path: string }>(items: readonly T[]) =>
    items
      .filter(({ Path }) => Path !== to)
      .map((item) => (item.Path === from ? { ...item, Path: to } : item));
  const { Imports, Sources = [] } = store;
  return { ...store, Imports: { ...Imports, Files: move(Imports.Files) }, Sources: move(Sources) };
}
