import { type Cipher, createCipheriv, createHmac } from "node:crypto";
import { bytesMax } from "./archive.ts";

// A large archive is encrypted, and stored as the one file of an image, whose id vouches for its bytes. The file begins
// with a random salt, so that the id says nothing of the content.

export const saltBytes = 32;
export const archiveName = "sealed";
/** It leaves room for the lines of the entries. */
export const encryptedBytesMax = bytesMax + 64 * 2 ** 20;

/** Encrypts and decrypts. Each salt gives another key, so the counter may begin at 0. */
export function cipherOf(secret: Uint8Array, salt: Uint8Array): Cipher {
  const key = createHmac("sha256", salt).update(secret).digest();
  return createCipheriv("aes-256-ctr", key, Buffer.alloc(16));
}
