import { createReadStream } from "node:fs";
import { access, constants, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { decodeText } from "./decode-text.ts";
import { ClusterError, errorMessage, invalidArgument } from "./errors.ts";

/**
 * Size limit of text files that flags name. Such files are far smaller, so a larger one was probably named by mistake.
 */
export const textBytesMax = 1024 * 1024;

/**
 * Reads a file that a flag names. Throws INVALID_ARGUMENT with the flag's name when it cannot be read or is larger than
 * `bytesMax`.
 */
export async function readFlagBytes(
  flag: string,
  path: string,
  bytesMax = textBytesMax,
): Promise<Buffer> {
  try {
    return await readBounded(createReadStream(path), path, bytesMax);
  } catch (error) {
    if (error instanceof ClusterError) throw error;
    throw fileError(flag, path, "read", error);
  }
}

/** Reads a stream to its end. Throws INVALID_ARGUMENT with `name` when it is larger than `bytesMax`. */
export async function readBounded(
  source: AsyncIterable<unknown>,
  name: string,
  bytesMax = textBytesMax,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of source) {
    const bytes = Buffer.from(chunk as Uint8Array);
    size += bytes.length;
    checkFileSize(size, name, bytesMax);
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}

/** Throws INVALID_ARGUMENT when a file is larger than `bytesMax`. */
export function checkFileSize(bytes: number, name: string, bytesMax = textBytesMax): void {
  if (bytes <= bytesMax) return;
  throw invalidArgument(
    `${name} is larger than ${bytesMax / 1024 / 1024} MiB, the limit for such a file; check that it is the right file, or split it`,
  );
}

/**
 * Reads a text file that a flag names. Throws INVALID_ARGUMENT as for `readFlagBytes`, and with the line number when
 * the file is not UTF-8 text.
 */
export async function readFlagFile(flag: string, path: string): Promise<string> {
  return decodeText(await readFlagBytes(flag, path), path);
}

/**
 * Throws INVALID_ARGUMENT with the flag's name when a file cannot be read, or cannot be written because its directory
 * is missing or protected.
 */
export async function checkFlagFile(
  flag: string,
  path: string,
  use: "read" | "written",
): Promise<void> {
  try {
    const found = await stat(path).catch(() => undefined);
    if (found?.isDirectory()) throw new Error("it is a directory");
    if (use === "read") await access(path, constants.R_OK);
    else await access(dirname(path), constants.W_OK);
  } catch (error) {
    throw fileError(flag, path, use, error);
  }
}

function fileError(flag: string, path: string, use: string, cause: unknown): ClusterError {
  return new ClusterError(
    "INVALID_ARGUMENT",
    `invalid argument "${path}" for ${flag}: it must be a file that can be ${use} (${errorMessage(cause)})`,
    { cause },
  );
}
