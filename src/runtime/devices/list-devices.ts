import { type Dirent, readdirSync } from "node:fs";
import { join } from "node:path";
import { unlistedDeviceFolders } from "../../model/containers/privileges/requirements.ts";

/** The scan stops once it has found this many paths. */
const pathsMax = 4096;

/** The paths of the devices, links and folders below /dev, level by level. */
export function listDevices(): string[] {
  const paths: string[] = [];
  const folders = ["/dev"];
  for (const folder of folders) {
    if (paths.length >= pathsMax) break;
    for (const entry of entriesOf(folder)) {
      if (entry.isFile() || (folder === "/dev" && unlistedDeviceFolders.includes(entry.name))) {
        continue;
      }
      paths.push(join(folder, entry.name));
      if (entry.isDirectory()) folders.push(join(folder, entry.name));
    }
  }
  return paths;
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch {
    return []; // A folder disappears when its last device is removed.
  }
}
