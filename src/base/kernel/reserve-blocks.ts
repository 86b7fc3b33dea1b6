import koffi from "koffi";

const keepSize = 1;

const fallocate = koffi
  .load(null)
  .func("int fallocate(int fd, int mode, int64_t at, int64_t count)");

/**
 * Sets disk blocks aside for a range of a file, without changing its size or writing to them (fallocate(2)). Nobody else
 * can have them until the file is truncated or removed. Resolves with false if the file system cannot, or has no room.
 */
export function reserveBlocks(fd: number, offset: number, bytes: number): Promise<boolean> {
  return new Promise((resolve) => {
    fallocate.async(fd, keepSize, offset, bytes, (error: unknown, result: number) =>
      resolve(error === null && result === 0),
    );
  });
}
