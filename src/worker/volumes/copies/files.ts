import { mkdir, open, opendir, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { syncFolder } from "../../../base/atomic-file.ts";
import { errnoCode } from "../../../base/errors.ts";
import { syncFileSystem } from "../../../image/layers/linux-files.ts";

/** The result of a call to the file system; undefined if the path does not exist. Other errors are thrown. */
export async function ifPresent<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (errnoCode(error) === "ENOENT" || errnoCode(error) === "ENOTDIR") return undefined;
    throw error;
  }
}

/** Reads only one entry, however many the folder has. */
export async function isEmptyFolder(path: string): Promise<boolean> {
  const folder = await opendir(path, { bufferSize: 1 });
  try {
    return (await folder.read()) === null;
  } finally {
    await folder.close();
  }
}

/** Durably creates or removes an empty file. It needs no block, so this works on a full disk. */
export async function setMarker(path: string, isSet: boolean): Promise<void> {
  if (isSet) await (await open(path, "w")).close();
  else await rm(path, { force: true });
  await syncFolder(dirname(path));
}

/** Renames a folder durably, and creates the new parent if it is missing. */
export async function moveFolder(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await rename(from, to);
  await syncFolder(dirname(to));
  await syncFolder(dirname(from));
}

/** Writes everything to disk that is cached for the file system of this folder. */
export async function syncFileSystemOf(path: string): Promise<void> {
  const folder = await open(path, "r");
  try {
    await syncFileSystem(folder.fd);
  } finally {
    await folder.close();
  }
}
