import { isUtf8 } from "node:buffer";
import { invalidArgument } from "./errors.ts";

/**
 * Pure: decodes a text file that a user has written, and converts its line breaks to "\n". The file must be UTF-8, or
 * UTF-16 with a byte order mark. Throws INVALID_ARGUMENT for another encoding, because a guess could silently change
 * values; the message names the line.
 */
export function decodeText(bytes: Uint8Array, file: string): string {
  return decoded(bytes, file).replaceAll(/\r\n?/g, "\n");
}

/** Pure: the text of a file that begins with a byte order mark of UTF-16; undefined for all others. */
export function utf16Text(bytes: Uint8Array): string | undefined {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder("utf-16le").decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder("utf-16be").decode(bytes);
  return undefined;
}

/**
 * Pure: like `decodeText`, but refuses nothing. It is for formats whose comments may have any encoding. PowerShell's
 * `>>` appends UTF-16 to a file in UTF-8, and such lines are readable without their NUL bytes.
 */
export function decodeLeniently(bytes: Uint8Array): string {
  const text = utf16Text(bytes) ?? new TextDecoder().decode(bytes);
  return text.replaceAll("\0", "").replaceAll(/\r\n?/g, "\n");
}

/** Pure: PEM without what editors, mail and `cat` add around its lines: blanks, byte order marks and empty lines. */
export function cleanPem(given: Uint8Array | string): string {
  const text = typeof given === "string" ? given : decodeLeniently(given);
  const lines = text.split(/[\r\n]/).map((line) => line.trim());
  return lines.map((line) => line && `${line}\n`).join("");
}

function decoded(bytes: Uint8Array, file: string): string {
  const wide = utf16Text(bytes);
  if (wide !== undefined) return wide;
  // UTF-16 without a byte order mark is often valid UTF-8, but contains NUL bytes.
  if (isUtf8(bytes) && !bytes.includes(0)) return new TextDecoder().decode(bytes);
  throw invalidArgument(`${file}:${firstOtherLine(bytes)}: not UTF-8 text; save the file as UTF-8`);
}

// In UTF-8 no multi-byte character contains a line feed byte, so lines can be checked separately.
function firstOtherLine(bytes: Uint8Array): number {
  let line = 1;
  let start = 0;
  for (;;) {
    const end = bytes.indexOf(0x0a, start);
    const text = bytes.subarray(start, end < 0 ? undefined : end);
    if (end < 0 || !isUtf8(text) || text.includes(0)) return line;
    start = end + 1;
    line += 1;
  }
}
