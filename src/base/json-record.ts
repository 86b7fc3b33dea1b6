import { readFile } from "node:fs/promises";
import { ClusterError, unlessMissing } from "./errors.ts";

export interface RecordForm<T> {
  /** Gets an object or a list that is not checked yet. If it throws, the record counts as damaged. */
  readonly isValid?: (record: T) => boolean;
  /** What a user can do about a damaged file. */
  readonly wayOut?: string;
}

/**
 * Reads a JSON file that Skep has written; undefined if there is none. A damaged file is left as it is, and DATA_LOSS is
 * thrown. A failed read says nothing about the content, so its own error is thrown. Whoever can do without the record
 * catches these.
 */
export async function readJsonRecord<T>(
  path: string,
  form?: RecordForm<T>,
): Promise<T | undefined> {
  const text = await readFile(path, "utf8").catch(unlessMissing);
  return text === undefined ? undefined : parseJsonRecord(text, path, form);
}

/** The same for a text that the caller has read. */
export function parseJsonRecord<T>(text: string, path: string, form: RecordForm<T> = {}): T {
  let cause: unknown;
  try {
    const record: T = JSON.parse(text);
    if (record && typeof record === "object" && (!form.isValid || form.isValid(record)))
      return record;
  } catch (error) {
    cause = error;
  }
  const wayOut = form.wayOut ? `; ${form.wayOut}` : "";
  throw new ClusterError("DATA_LOSS", `${path} is damaged${wayOut}`, { cause });
}
