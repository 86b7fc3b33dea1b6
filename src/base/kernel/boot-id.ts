import { readFile } from "node:fs/promises";
import { unlessMissing } from "../errors.ts";

/** Differs after each boot, so that files which were not synced can be dated by it. "" on a machine without /proc. */
export async function readBootId(): Promise<string> {
  const text = await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(unlessMissing);
  return text?.trim() ?? "";
}
