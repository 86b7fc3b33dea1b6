import { crc32 } from "node:zlib";
import { failedPrecondition } from "../../base/errors.ts";

/** The text of a JSON file that ends with a checksum of its other fields. */
export function withChecksum(body: object): string {
  return `${JSON.stringify({ ...body, checksum: checksumOf(body) }, null, 2)}\n`;
}

/** Throws FAILED_PRECONDITION if a later version of the program wrote the file. */
export function checkFormat(format: unknown, formatMax: number, path: string): void {
  if (typeof format !== "number" || format <= formatMax) return;
  throw failedPrecondition(
    `${path} has format ${format}, which a newer version of this program wrote; start that version, or a later one`,
  );
}

/** JSON.parse keeps the order of the fields, so the checksum is the same after reading. */
export function checksumOf(body: object): string {
  return crc32(JSON.stringify(body)).toString(16).padStart(8, "0");
}
