import { createHash } from "node:crypto";

/**
 * What follows the stack's prefix in the name of a service or network. That is the key itself, unless the name would
 * be no DNS label: Compose also takes dots, and any length. A hash keeps shortened keys apart.
 */
export function fittedKey(stack: string, key: string): string {
  const room = 63 - `${stack}_`.length;
  if (key.length <= room && /^[\w-]*[a-zA-Z0-9]$/.test(key)) return key;
  const hash = createHash("sha256").update(key).digest("hex").slice(0, 6);
  return `${key.replaceAll(".", "-").slice(0, Math.max(0, room - 7))}-${hash}`;
}
