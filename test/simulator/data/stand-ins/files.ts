import fs from "node:fs";
import { Readable } from "node:stream";

// These finish before they return, so the order of all events depends only on the seed.

// biome-ignore lint/performance/noBarrelFile: it stands in for the whole module.
export * from "node:fs/promises";

const promised =
  <A extends unknown[], R>(call: (...args: A) => R) =>
  async (...args: A): Promise<R> =>
    call(...args);

export const access = promised(fs.accessSync);
export const chmod = promised(fs.chmodSync);
export const chown = promised(fs.chownSync);
export const copyFile = promised(fs.copyFileSync);
export const lchown = promised(fs.lchownSync);
export const link = promised(fs.linkSync);
export const lstat = promised(fs.lstatSync);
export const mkdir = promised(fs.mkdirSync);
export const readdir = promised(fs.readdirSync);
export const readFile = promised(fs.readFileSync);
export const readlink = promised(fs.readlinkSync);
export const realpath = promised(fs.realpathSync);
export const rename = promised(fs.renameSync);
export const rm = promised(fs.rmSync);
export const rmdir = promised(fs.rmdirSync);
export const stat = promised(fs.statSync);
export const statfs = promised(fs.statfsSync);
export const symlink = promised(fs.symlinkSync);
export const unlink = promised(fs.unlinkSync);
export const utimes = promised(fs.utimesSync);
export const writeFile = promised(fs.writeFileSync);

export async function opendir(path: string): Promise<object> {
  const entries = fs.readdirSync(path, { withFileTypes: true });
  return Object.assign(entries, { read: async () => entries.shift() ?? null, async close() {} });
}

export async function open(path: string, flags: fs.OpenMode = "r", mode?: number): Promise<object> {
  const fd = fs.openSync(path, flags, mode);
  return {
    fd,
    async sync() {},
    close: async () => fs.closeSync(fd),
    stat: async () => fs.fstatSync(fd),
    chmod: async (bits: number) => fs.fchmodSync(fd, bits),
    chown: async (uid: number, gid: number) => fs.fchownSync(fd, uid, gid),
    utimes: async (atime: Date, mtime: Date) => fs.futimesSync(fd, atime, mtime),
    writeFile: async (data: Buffer) => fs.writeFileSync(fd, data),
    read: async (buffer: Buffer) => ({ buffer, bytesRead: fs.readSync(fd, buffer) }),
    createReadStream() {
      const data = fs.readFileSync(fd);
      fs.closeSync(fd);
      return Readable.from([data]);
    },
  };
}
