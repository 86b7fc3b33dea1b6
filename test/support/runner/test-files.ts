import { readdirSync } from "node:fs";
import { join } from "node:path";
import { releasedFolder } from "../testdata.ts";

/** The names of all test files. They come from the sources, so that an outdated build cannot leave one out. */
export function listTestFiles(): string[] {
  return readdirSync(join(releasedFolder, ".."), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => path.slice(0, -".test.ts".length))
    .sort((a, b) => a.localeCompare(b, "en"));
}
