import { readFile } from "node:fs/promises";
import { errnoCode } from "../errors.ts";

/** Differs after each boot, so that files which were not synced can be dated by it. "" on a machine without /proc. */
export async function readBootId(): Promise<string> {
  try {
    return (await readFile("/proc/sys/kernel/random/boot_id", "utf8")).trim();
  } catch (error) {
    if (errnoCode(error) === "ENOENT") return "";
    throw error;
  }
}
