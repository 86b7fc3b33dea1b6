/**
 * Encrypts and authenticates records on disk. `context` names the record and its place. It is not stored, and a record
 * opens only with the same context, so records cannot be swapped.
 */
export interface Cipher {
  encrypt(plain: Uint8Array, context: Uint8Array): Buffer;
  /** Throws DATA_LOSS when the bytes were altered, have another context, or need an unknown key. */
  open(encrypted: Uint8Array, context: Uint8Array): Buffer;
  /** Whether `encrypted` was encrypted with the newest key. */
  isCurrent(encrypted: Uint8Array): boolean;
}
