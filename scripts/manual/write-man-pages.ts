// Usage: write-man-pages.js FOLDER
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { readCommands } from "./commands.ts";
import { manPages } from "./man-pages.ts";

const folder = must(process.argv[2], "the folder for the pages");
for (const [path, text] of manPages(await readCommands())) {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}
