import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { tempFolder } from "../folders.ts";

/**
 * Replaces a program by a shell script for all processes that start from now on. The script finds the real program in
 * `$real`. Returns the function that ends this.
 */
export function standIn(program: string, script: string): () => void {
  const path = process.env["PATH"] ?? "";
  const folder = tempFolder("stand-in");
  const head = `#!/bin/sh\nreal=$(PATH='${path}' command -v ${program})\n`;
  writeFileSync(join(folder, program), `${head}${script}\n`, { mode: 0o755 });
  process.env["PATH"] = `${folder}${delimiter}${path}`;
  return () => {
    process.env["PATH"] = path;
  };
}
