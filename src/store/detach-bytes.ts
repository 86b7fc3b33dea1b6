/**
 * Replaces the bytes in a decoded object by copies. They are views of a block of the log or a chunk of a snapshot, all of
 * which would stay in memory for a certificate of 700 bytes. Frozen parts are stored already, and are skipped.
 */
export function detachBytes(object: object): void {
  if (Object.isFrozen(object)) return;
  for (const [key, part] of Object.entries(object) as [string, unknown][]) {
    if (!Buffer.isBuffer(part)) {
      if (typeof part === "object" && part !== null) detachBytes(part);
    } else if (part.buffer.byteLength > 2 * part.length) {
      // Buffer.from would take the memory from a pool.
      Reflect.set(object, key, Buffer.alloc(part.length, part));
    }
  }
}
