import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";

/**
 * The format of a log's folder. "plain": format 1, or a new log. "mixed": being converted to format 2. "encrypted": format
 * 2, only a database. "segmented": format 3, a database and segment files.
 */
export type LogFormat = "plain" | "mixed" | "encrypted" | "segmented";

const texts: Readonly<Record<Exclude<LogFormat, "plain">, string>> = {
  mixed: "2 in the making\n",
  encrypted: "2\n",
  segmented: "3\n",
};

/** Throws DATA_LOSS when the file is damaged, and FAILED_PRECONDITION when a newer version of the program wrote it. */
export async function readLogFormat(folder: string): Promise<LogFormat> {
  const path = join(folder, "format");
  let text: string;
  try {
    text = await readFile(path, "utf8");
  } catch (error) {
    if (errnoCode(error) === "ENOENT") return "plain";
    throw damagedFormat(path, error);
  }
  if (text === texts.segmented) return "segmented";
  if (text === texts.encrypted) return "encrypted";
  if (text === texts.mixed) return "mixed";
  const version = /^(\d+)\n$/.exec(text)?.[1];
  if (version !== undefined && Number(version) > 3) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `the raft log in ${folder} has format ${version}, which a newer version of this program wrote; start that version, or a later one`,
    );
  }
  throw damagedFormat(path);
}

function damagedFormat(path: string, cause?: unknown): ClusterError {
  return new ClusterError(
    "DATA_LOSS",
    `${path} is damaged: it must contain the single line "3"; if the rest of the disk is good, write that line and start the daemon again`,
    { cause },
  );
}

export async function writeLogFormat(
  folder: string,
  format: Exclude<LogFormat, "plain">,
): Promise<void> {
  await writeFileAtomic(join(folder, "format"), texts[format], 0o600);
}
