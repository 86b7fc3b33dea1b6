import { type Cipheriv, createCipheriv, createHmac } from "node:crypto";
import { bytesMax } from "./archive.ts";

// A large archive is encrypted and stored as the only file of an image, whose content-addressed ID ensures integrity.
// The file begins with a random salt, so that the ID reveals nothing about the content.

export const saltBytes = 32;
export const archiveName = "sealed";
/** The content limit, plus headroom for the entries' JSON lines. */
export const encryptedBytesMax = bytesMax + 64 * 2 ** 20;

/** Both encrypts and decrypts (CTR mode). Each salt derives a different key, so a zero IV is safe. */
export function cipherOf(secret: Uint8Array, salt: Uint8Array): Cipheriv {
  const key = createHmac("sha256", salt).update(secret).digest();
  return createCipheriv("aes-256-ctr", key, Buffer.alloc(16));
}
