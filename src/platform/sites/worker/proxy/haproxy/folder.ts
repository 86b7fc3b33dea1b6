import { chmod, chown, mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";

/** HAProxy's uid and gid. Neither Debian nor systemd allocates this id, so no other process shares it. */
export const proxyUid = 60_780;

/**
 * The only folder that HAProxy may write to. The daemon never writes there, since it could contain hostile symlinks.
 */
export const socketFolder = "run";

/** Creates an empty folder for HAProxy, and makes its parent world-traversable. */
export async function createProxyFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(join(folder, socketFolder), { recursive: true, mode: 0o700 });
  await chmod(dirname(folder), 0o711);
  await chown(join(folder, socketFolder), proxyUid, proxyUid);
  await chown(folder, 0, proxyUid);
  await chmod(folder, 0o750);
}

/** Writes files that HAProxy can read, and removes the certificates that are not among them. */
export async function writeFiles(
  folder: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  for (const name of await readdir(folder)) {
    if (name.endsWith(".pem") && !files.has(name)) await rm(join(folder, name));
  }
  for (const [name, text] of files) {
    const path = join(folder, name);
    await writeFile(path, text, { mode: 0o600 });
    await chown(path, 0, proxyUid);
    await chmod(path, 0o640);
  }
}

/** The command socket of one worker, relative to the folder. */
export function workerSocket(id: string): string {
  return `${socketFolder}/worker-${id}.sock`;
}

export async function removeWorkerSockets(folder: string, currentSocket: string): Promise<void> {
  for (const name of await readdir(join(folder, socketFolder))) {
    const path = `${socketFolder}/${name}`;
    if (name.startsWith("worker-") && path !== currentSocket)
      await rm(join(folder, path), { force: true });
  }
}
