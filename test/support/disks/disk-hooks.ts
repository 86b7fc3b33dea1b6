import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { Level } from "level";
import { libc } from "../../../src/base/kernel/sync-file-system.ts";
import type { PageCache } from "./page-cache.ts";

/** A call that changes the disk. */
export interface DiskCall {
  readonly name: string;
  readonly path: string;
  /** Tells the cache what the call has done, once it has succeeded. */
  readonly record?: (cache: PageCache) => void;
}

/** Decides when the calls run, and whether they fail. */
export interface DiskDriver {
  owns(path: string): boolean;
  run<T>(call: DiskCall, perform: () => Promise<T>): Promise<T>;
  runSync<T>(call: DiskCall, perform: () => T): T;
}

// biome-ignore lint/suspicious/noExplicitAny: The wrappers pass on the arguments of many signatures.
type Call = (...args: any[]) => any;
type Wrapper = (real: Call, args: Parameters<Call>, self: unknown) => unknown;

const { O_CREAT, O_DSYNC, O_TRUNC } = fs.constants;
const writingCalls = ["writeFile", "appendFile", "truncate", "mkdir", "rm", "rmdir", "unlink"];
/** Their second argument is the path that they create. */
const namingCalls = ["rename", "link", "symlink", "copyFile"];
const syncCalls = ["fsync", "fdatasync"];

/**
 * Sends the writes of node:fs, syncfs(2) and LevelDB to the driver, for the paths that it owns. Their syncs are
 * recorded instead of performed. Returns a function that removes the hooks.
 */
export function hookDisk(driver: DiskDriver): () => void {
  const restorers: (() => void)[] = [];
  const files = new Map<number, { path: string; inode: number; isDataSync: boolean }>();

  /** Undefined unless the driver owns the path. */
  function ownPath(given: unknown): string | undefined {
    const path = String(given).replace(/^\/proc\/self\/fd\/\d+/, (link) => fs.readlinkSync(link));
    return driver.owns(path) ? path : undefined;
  }

  function wrap(target: object, name: string, wrapper: Wrapper): void {
    const real: Call = Reflect.get(target, name);
    const apply = (_: Call, self: unknown, args: unknown[]) => wrapper(real.bind(self), args, self);
    Reflect.set(target, name, new Proxy(real, { apply }));
    restorers.push(() => Reflect.set(target, name, real));
  }

  /** Wraps the blocking and the callback form of a function. */
  function wrapForms(name: string, describe: (args: Parameters<Call>) => DiskCall | undefined) {
    const isSkipped = syncCalls.includes(name);
    wrap(fs, `${name}Sync`, (real, args) => {
      const call = describe(args);
      return call ? driver.runSync(call, () => isSkipped || real(...args)) : real(...args);
    });
    wrap(fs, name, (real, args) => {
      const call = describe(args);
      if (call === undefined) return real(...args);
      const perform = () =>
        new Promise<unknown[]>((resolve, reject) => {
          if (isSkipped) return resolve([]);
          real(...args.slice(0, -1), (error: unknown, ...results: unknown[]) =>
            error ? reject(error) : resolve(results),
          );
        });
      const done: Call = args.at(-1);
      driver.run(call, perform).then((results) => done(null, ...results), done);
      return undefined;
    });
  }

  /** Undefined also if the call changes nothing. */
  function pathCall(name: string, args: Parameters<Call>): DiskCall | undefined {
    const path = ownPath(args[namingCalls.includes(name) ? 1 : 0]);
    if (path === undefined) return undefined;
    if (name === "mkdir" ? isFolder(path) : name === "rm" && isMissing(path)) return undefined;
    const record = (cache: PageCache): void => {
      if (name === "writeFile" && !args[2]?.flag?.startsWith("a")) cache.noteTruncation(path);
      if (args[2]?.flush === true) cache.sync(fs.statSync(path).ino);
    };
    return { name, path, record };
  }

  function fileCall(name: string, [fd, ...args]: Parameters<Call>): DiskCall | undefined {
    const file = files.get(fd);
    // The descriptor may have been closed, and reused for another file.
    if (file === undefined || fs.fstatSync(fd).ino !== file.inode) return undefined;
    const { path, inode } = file;
    if (name.endsWith("sync")) return { name: "fsync", path, record: (cache) => cache.sync(inode) };
    if (name !== "write" || !file.isDataSync) return { name, path };
    const [bytes, offset, length, position] = args;
    const written = bytes.subarray(offset, offset + length);
    return { name: "write O_DSYNC", path, record: (c) => c.syncRange(inode, position, written) };
  }

  /** Undefined if opening changes nothing. */
  function openCall(path: string, flags: unknown): DiskCall | undefined {
    const has = (flag: number, letters: RegExp): boolean =>
      typeof flags === "number"
        ? (flags & flag) !== 0
        : letters.test(String(flags ?? "r")[0] ?? "");
    if (has(O_TRUNC, /w/)) return { name: "create", path, record: (c) => c.noteTruncation(path) };
    return has(O_CREAT, /a/) ? { name: "create", path } : undefined;
  }

  function noteOpen(fd: number, path: string, flags: unknown): number {
    const isDataSync = typeof flags === "number" && (flags & O_DSYNC) !== 0;
    files.set(fd, { path, inode: fs.fstatSync(fd).ino, isDataSync });
    return fd;
  }

  async function open<T>(path: string, flags: unknown, perform: () => Promise<T>): Promise<T> {
    const call = openCall(path, flags);
    return await (call ? driver.run(call, perform) : perform());
  }

  for (const name of [...writingCalls, ...namingCalls]) {
    wrap(fs, `${name}Sync`, (real, args) => {
      const call = pathCall(name, args);
      return call ? driver.runSync(call, () => real(...args)) : real(...args);
    });
    wrap(fs.promises, name, async (real, args) => {
      const call = pathCall(name, args);
      if (call === undefined) return await real(...args);
      // A tree is removed entry by entry, so the power can fail halfway.
      if (name === "rm" && args[1]?.recursive && isFolder(call.path))
        for (const entry of fs.readdirSync(call.path).sort())
          await fs.promises.rm(join(call.path, entry), args[1]);
      // The source of the data may itself write to the disk, so it must not run inside a step.
      if (name === "writeFile" && args[1]?.[Symbol.asyncIterator]) args[1] = await all(args[1]);
      return await driver.run(call, () => real(...args));
    });
  }
  for (const name of ["write", "writev", "ftruncate", ...syncCalls])
    wrapForms(name, (args) => fileCall(name, args));

  wrap(fs, "openSync", (real, args) => {
    const [path, flags] = [ownPath(args[0]), args[1]];
    if (path === undefined) return real(...args);
    const call = openCall(path, flags);
    return noteOpen(call ? driver.runSync(call, () => real(...args)) : real(...args), path, flags);
  });
  wrap(fs, "open", (real, args) => {
    const [path, flags] = [ownPath(args[0]), args[1]];
    if (path === undefined) return real(...args);
    const done: Call = args.at(-1);
    const perform = () =>
      new Promise<number>((resolve, reject) => {
        real(...args.slice(0, -1), (error: unknown, fd: number) =>
          error ? reject(error) : resolve(fd),
        );
      });
    open(path, flags, perform).then((fd) => done(null, noteOpen(fd, path, flags)), done);
    return undefined;
  });
  wrap(fs.promises, "open", async (real, args) => {
    const [path, flags] = [ownPath(args[0]), args[1]];
    if (path === undefined) return await real(...args);
    const handle: FileHandle = await open(path, flags, () => real(...args));
    noteOpen(handle.fd, path, flags);
    for (const name of ["write", "writev", "writeFile", "truncate", "sync", "datasync"]) {
      wrap(handle, name, async (method, given) => {
        const call = fileCall(name, [handle.fd, ...given]);
        if (call === undefined) return await method(...given);
        return await driver.run(call, async () => {
          // A step that is late may find its file closed, and the real call reports that.
          if (call.name !== "fsync" || handle.fd < 0) return await method(...given);
        });
      });
    }
    return handle;
  });

  wrap(libc, "syncfs", (real, args) => {
    const [fd, done] = args;
    const path = fileCall("syncfs", [fd])?.path;
    if (path === undefined) return real(...args);
    const call = { name: "syncfs", path, record: (cache: PageCache) => cache.syncAll() };
    driver
      .run(call, async () => {})
      .then(
        () => done(null, 0),
        () => done(null, -1),
      );
    return undefined;
  });

  // LevelDB syncs its files when it opens or compacts a database, and for a write with `sync`.
  for (const name of ["_open", "_batch", "_put", "_del", "_clear", "compactRange"]) {
    wrap(Level.prototype, name, async (real, args, self) => {
      const path = (self as Level).location;
      if (!driver.owns(path)) return await real(...args);
      const isSynced = name === "_open" || name === "compactRange" || args.at(-1)?.sync === true;
      const record = (cache: PageCache) => (isSynced ? cache.syncTree(path) : undefined);
      const call = { name: `leveldb ${name.replace("_", "")}`, path, record };
      return await driver.run(call, () => real(...args));
    });
  }

  syncBuiltinESMExports();
  return () => {
    for (const restore of restorers) restore();
    syncBuiltinESMExports();
  };
}

function isMissing(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false }) === undefined;
}

function isFolder(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

async function all(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const copies: Buffer[] = [];
  for await (const chunk of chunks) copies.push(Buffer.from(chunk));
  return Buffer.concat(copies);
}
