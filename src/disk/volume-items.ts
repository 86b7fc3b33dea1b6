import { basename } from "node:path";
import type { DiskItem } from "../gen/skep/DiskItem.ts";

/** The folders beside the volumes that can hold much data. No volume's name begins with a dot. */
const ownFolders = new Map([
  [".copies", "(stale and incoming copies)"],
  [".backup", "(copies for backups)"],
  [".trash", "(being deleted)"],
]);

/** Names the entries of the volumes folder, which are given by path, for the list of the largest items. */
export function volumeItems(sizes: ReadonlyMap<string, number>): DiskItem[] {
  return [...sizes].flatMap(([path, bytes]) => {
    const entry = basename(path);
    const name = entry.startsWith(".") ? ownFolders.get(entry) : entry;
    return name === undefined ? [] : { kind: "volume", name, bytes };
  });
}
