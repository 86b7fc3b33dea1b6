import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../folders.ts";

/** Stands for a folder of which each host has its own. */
export const hostFolder = "/host";

/** Its subfolders that exist on every host, with their initial files. Any other subfolder is missing. */
const initialFiles = {
  all: {},
  disk: {},
  home: { ".bashrc": "umask 022\n", ".profile": "" },
  seeded: { "schema.sql": "create table orders();\n" },
  scratch: {},
  nfs: {},
};

/** All hosts see the same files here. Only the simulator mounts it. */
export const sharedFolder = `${hostFolder}/nfs`;

/** Fills the folder that one host has in place of `hostFolder`. */
export function createHostFolders(root: string): void {
  for (const [name, files] of Object.entries(initialFiles)) {
    mkdirSync(join(root, name), { recursive: true });
    writeFiles(join(root, name), files);
    symlinkSync(name, join(root, `${name}-link`));
  }
  mkdirSync(join(root, "disk/lost+found"));
}

/** The sources in a compose file that all lead to this subfolder: bind mounts, and volumes with a device. */
export function aliasesOf(name: string): string[] {
  const [path, volume] = [`${hostFolder}/${name}`, `device-${name}`];
  if (!(name in initialFiles)) return [path, `${path}/`];
  return [
    path,
    path,
    `${path}/`,
    `${path}-link`,
    volume,
    volume,
    `${volume}-slash`,
    `${volume}-link`,
  ];
}

/** The device of such a volume, or undefined for any other source. */
export function deviceOf(source: string): string | undefined {
  if (!source.startsWith("device-")) return undefined;
  return source.replace("device-", `${hostFolder}/`).replace(/-slash$/, "/");
}

/** The one name that all aliases of a source have in common. */
export function canonicalSource(source: string): string {
  return (deviceOf(source) ?? source).replace(/(\/|-link)$/, "");
}

/** Whether every host has a separate folder for this source from the start. */
export function isOnEachHost(source: string): boolean {
  const path = canonicalSource(source);
  return path !== sharedFolder && path.replace(`${hostFolder}/`, "") in initialFiles;
}
