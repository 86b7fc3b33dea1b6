import { isUtf8 } from "node:buffer";
import { utf16Text } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";

/** Linux starts no program with a variable of more than 128 KiB, including its name. */
const valueBytesMax = 127 * 1024;

/**
 * The value that a secret gives a variable: its text without the byte order mark and the line break that editors and
 * `echo` add. Throws INVALID_ARGUMENT, without any part of the data, if it cannot be one.
 */
export function variableValue(secretName: string, variable: string, data: Uint8Array): string {
  const wide = data.length % 2 === 0 ? utf16Text(data) : undefined;
  const text = wide ?? (isUtf8(data) ? new TextDecoder().decode(data) : undefined);
  const isText = text !== undefined && wide !== "" && !text.includes("\0");
  if (isText && Buffer.byteLength(text) <= valueBytesMax) return text.replace(/\r?\n$/, "");
  const problem = isText ? "has more than 127 KiB" : "is not text in UTF-8";
  throw invalidArgument(
    `secret ${secretName} cannot be the variable ${variable}, because it ${problem}; give it to the service as a file`,
  );
}
