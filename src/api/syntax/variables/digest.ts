import { createHash } from "node:crypto";

/** Recognises a variable's value. A short value can be guessed from it, so it needs the value's protection. */
export function valueDigest(name: string, value: string): string {
  return createHash("sha256").update(`${name}=${value}`).digest("base64url").slice(0, 16);
}
