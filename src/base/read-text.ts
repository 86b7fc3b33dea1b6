import { readFileSync } from "node:fs";

/** The text of a small file of the host; "" if it cannot be read. */
export function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
