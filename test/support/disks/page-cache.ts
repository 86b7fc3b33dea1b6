import * as fs from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { errnoCode } from "../../../src/base/errors.ts";

/** The content of a folder tree, by relative path. Folders come before their entries. */
export type DiskImage = ReadonlyMap<string, Content & { readonly mode: number }>;

interface Content {
  readonly kind: "folder" | "file" | "link";
  /** A file's data, or a link's target. */
  readonly data: Buffer;
  readonly checksum: number;
}

interface Inode {
  readonly kind: Content["kind"];
  /** Keeps the inode's number from being reused, and the data of a removed file readable. */
  readonly fd: number | undefined;
  mode: number;
  synced: Content;
  /** Whether the file was truncated to nothing after its last sync. */
  isTruncated: boolean;
  entries: Map<string, Inode>;
  readonly syncedEntries: Map<string, Inode>;
}

/** Folder entries that reach the disk together, such as the two names of a rename. */
type EntryChange = readonly { readonly folder: Inode; readonly name: string }[];

/**
 * Tracks which parts of a real folder tree have been synced. It promises only what POSIX does: an fsync of a file does
 * not save its name, and unsynced changes reach the disk in any order. A rename is atomic.
 */
export class PageCache {
  readonly #path: string;
  readonly #inodes = new Map<number, Inode>();
  readonly #root: Inode;

  /** What the folder contains now counts as synced. */
  constructor(path: string) {
    this.#path = path;
    this.#root = this.#inodeAt(path, fs.lstatSync(path));
    this.syncAll();
  }

  /** Like syncfs(2). */
  syncAll(): void {
    this.syncTree(this.#path);
  }

  /** Like fsync(2). */
  sync(inodeNumber: number): void {
    this.#scan();
    const inode = this.#inodes.get(inodeNumber);
    if (inode !== undefined) this.#sync(inode);
  }

  /** Syncs a folder and everything below it, but not its own name. */
  syncTree(path: string): void {
    this.#scan();
    const visit = (inode: Inode | undefined): void => {
      if (inode === undefined) return;
      this.#sync(inode);
      for (const entry of inode.entries.values()) visit(entry);
    };
    visit(this.#inodes.get(fs.lstatSync(path).ino));
  }

  /** Like a write with O_DSYNC, which saves only its own bytes. */
  syncRange(inodeNumber: number, position: number, bytes: Uint8Array): void {
    const inode = this.#inodes.get(inodeNumber);
    if (inode === undefined) return;
    const data = Buffer.alloc(Math.max(inode.synced.data.length, position + bytes.length));
    data.set(inode.synced.data);
    data.set(bytes, position);
    inode.synced = contentOf("file", data);
  }

  noteTruncation(path: string): void {
    const inode = this.#inodes.get(fs.statSync(path).ino);
    if (inode !== undefined) inode.isTruncated = true;
  }

  /** What a power cut may leave now, by a description of what has reached the disk besides the synced state. */
  images(): Map<string, DiskImage> {
    this.#scan();
    const changes = this.#changes();
    const written = new Map([...this.#inodes.values()].map((inode) => [inode, read(inode)]));
    const syncedData = (inode: Inode) => inode.synced;
    const truncatedData = (inode: Inode) => (inode.isTruncated ? emptyFile : inode.synced);
    const allData = (inode: Inode) => written.get(inode) ?? inode.synced;
    return new Map([
      ["nothing", this.#image([], syncedData)],
      ["everything", this.#image(changes.flat(), allData)],
      ["names", this.#image(changes.flat(), truncatedData)],
      ["data", this.#image([], allData)],
      ...changes.flatMap((change, index): [string, DiskImage][] => {
        const title = `name change ${index + 1} (${change.map(({ name }) => name).join(", ")})`;
        const others = changes.filter((other) => other !== change).flat();
        return [
          [title, this.#image(change, syncedData)],
          [`names except ${title}`, this.#image(others, syncedData)],
        ];
      }),
    ]);
  }

  close(): void {
    for (const { fd } of this.#inodes.values()) if (fd !== undefined) fs.closeSync(fd);
    this.#inodes.clear();
  }

  #sync(inode: Inode): void {
    inode.synced = read(inode);
    inode.isTruncated = false;
    if (inode.kind !== "folder") return;
    const changes = this.#changes().filter((one) => one.some(({ folder }) => folder === inode));
    for (const { folder, name } of changes.flat()) copyEntry(folder, name, folder.syncedEntries);
  }

  #scan(): void {
    for (const inode of this.#inodes.values()) inode.entries = new Map();
    const visit = (folder: Inode, path: string): void => {
      for (const name of fs.readdirSync(path).sort()) {
        try {
          const stats = fs.lstatSync(join(path, name));
          const inode = this.#inodeAt(join(path, name), stats);
          inode.mode = stats.mode;
          folder.entries.set(name, inode);
          if (inode.kind === "folder") visit(inode, join(path, name));
        } catch (error) {
          // Another thread or process may remove files meanwhile.
          if (errnoCode(error) !== "ENOENT") throw error;
        }
      }
    };
    visit(this.#root, this.#path);
  }

  #inodeAt(path: string, stats: fs.Stats): Inode {
    const known = this.#inodes.get(stats.ino);
    // A link cannot be held open, so its number may have been reused.
    if (known !== undefined && known.kind !== "link") return known;
    const kind = stats.isSymbolicLink() ? "link" : stats.isDirectory() ? "folder" : "file";
    const data = kind === "link" ? fs.readlinkSync(path, "buffer") : Buffer.alloc(0);
    if (known?.synced.data.equals(data)) return known;
    const inode: Inode = {
      kind,
      fd: kind === "link" ? undefined : fs.openSync(path, "r"),
      mode: stats.mode,
      synced: contentOf(kind, data),
      isTruncated: false,
      entries: new Map(),
      syncedEntries: new Map(),
    };
    this.#inodes.set(stats.ino, inode);
    return inode;
  }

  /** Groups the unsynced entries: those that name, or named, the same inode belong together. */
  #changes(): EntryChange[] {
    let groups: { inodes: Inode[]; change: EntryChange }[] = [];
    for (const folder of this.#inodes.values()) {
      for (const name of new Set([...folder.syncedEntries.keys(), ...folder.entries.keys()])) {
        const [before, now] = [folder.syncedEntries.get(name), folder.entries.get(name)];
        if (before === now) continue;
        const inodes = [before, now].filter((inode) => inode !== undefined);
        const related = groups.filter((group) => group.inodes.some((one) => inodes.includes(one)));
        groups = groups.filter((group) => !related.includes(group));
        groups.push({
          inodes: [...related.flatMap((group) => group.inodes), ...inodes],
          change: [...related.flatMap((group) => group.change), { folder, name }],
        });
      }
    }
    return groups.map(({ change }) => change);
  }

  #image(saved: EntryChange, contentAt: (inode: Inode) => Content): DiskImage {
    const image = new Map<string, Content & { mode: number }>();
    const visit = (folder: Inode, path: string): void => {
      const entries = new Map(folder.syncedEntries);
      for (const one of saved) if (one.folder === folder) copyEntry(folder, one.name, entries);
      for (const [name, inode] of entries) {
        image.set(join(path, name), { ...contentAt(inode), mode: inode.mode });
        visit(inode, join(path, name));
      }
    };
    visit(this.#root, "");
    return image;
  }
}

/** Replaces the content of a folder. */
export function writeImage(folder: string, image: DiskImage): void {
  for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name), { recursive: true });
  for (const [path, { kind, data, mode }] of image) {
    if (kind === "folder") fs.mkdirSync(join(folder, path), { mode });
    else if (kind === "link") fs.symlinkSync(data, join(folder, path));
    else fs.writeFileSync(join(folder, path), data, { mode });
  }
}

/** Equal for images that differ only in the numbers of temporary files, or in LevelDB's diagnostic log. */
export function imageKey(image: DiskImage): string {
  const lines = [...image]
    .filter(([path]) => !/\bLOG(\.old)?$/.test(path))
    .map(
      ([path, one]) => `${path.replace(/\.tmp[\d-]+$/, ".tmp")} ${one.data.length} ${one.checksum}`,
    );
  return lines.sort((a, b) => a.localeCompare(b)).join("\n");
}

const emptyFile = contentOf("file", Buffer.alloc(0));

function contentOf(kind: Content["kind"], data: Buffer): Content {
  return { kind, data, checksum: data.length === 0 ? 0 : crc32(data) };
}

function read({ kind, fd, synced }: Inode): Content {
  if (kind !== "file" || fd === undefined) return synced;
  const data = Buffer.allocUnsafe(fs.fstatSync(fd).size);
  fs.readSync(fd, data, 0, data.length, 0);
  return data.equals(synced.data) ? synced : contentOf(kind, data);
}

function copyEntry(folder: Inode, name: string, into: Map<string, Inode>): void {
  const inode = folder.entries.get(name);
  if (inode === undefined) into.delete(name);
  else into.set(name, inode);
}
