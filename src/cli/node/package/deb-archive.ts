import { posix } from "node:path";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { constants, zstdCompress } from "node:zlib";
import tar from "tar-stream";

/** The contents of files by their paths. A path that ends with a slash is an empty folder. */
export type Files = ReadonlyMap<string, Buffer>;

/** The bytes of a Debian package, which deb(5) describes. All files belong to root. */
export async function debArchive(control: Files, data: Files, time: Date): Promise<Buffer> {
  const members: readonly (readonly [string, Buffer])[] = [
    ["debian-binary", Buffer.from("2.0\n")],
    ["control.tar.zst", await compress(await tarArchive(control, time))],
    ["data.tar.zst", await compress(await tarArchive(data, time))],
  ];
  const seconds = Math.floor(time.getTime() / 1000);
  const parts = members.flatMap(([name, bytes]) => {
    // The fixed-width ar(5) header: name, mtime, uid, gid, mode and size.
    const fields = [name, seconds, 0, 0, 100644, bytes.length];
    const header = [16, 12, 6, 6, 8, 10].map((width, index) => String(fields[index]).padEnd(width));
    // ar aligns members to even offsets.
    const padding = "\n".repeat(bytes.length % 2);
    return [Buffer.from(`${header.join("")}\`\n`), bytes, Buffer.from(padding)];
  });
  return Buffer.concat([Buffer.from("!<arch>\n"), ...parts]);
}

function tarArchive(files: Files, mtime: Date): Promise<Buffer> {
  const pack = tar.pack();
  const folders = new Set(["."]);
  // dpkg does not create parent folders, so each needs an entry before its files.
  const addFolder = (path: string): void => {
    if (folders.has(path)) return;
    addFolder(posix.dirname(path));
    folders.add(path);
    pack.entry({ name: `./${path}/`, type: "directory", mode: 0o755, mtime });
  };
  pack.entry({ name: "./", type: "directory", mode: 0o755, mtime });
  for (const [path, bytes] of files) {
    const lastSlash = path.lastIndexOf("/");
    addFolder(lastSlash > 0 ? path.slice(0, lastSlash) : ".");
    if (!path.endsWith("/")) pack.entry({ name: `./${path}`, mode: modeOf(bytes), mtime }, bytes);
  }
  pack.finalize();
  return buffer(pack);
}

// Derives the mode from the content, because a umask or a Windows file system may have changed local modes.
function modeOf(bytes: Buffer): number {
  const start = bytes.toString("latin1", 0, 4);
  return start.startsWith("#!") || start === "\x7fELF" ? 0o755 : 0o644;
}

function compress(bytes: Buffer): Promise<Buffer> {
  const params = { [constants.ZSTD_c_compressionLevel]: 9, [constants.ZSTD_c_checksumFlag]: 1 };
  return promisify(zstdCompress)(bytes, { params, chunkSize: 2 ** 20 });
}
