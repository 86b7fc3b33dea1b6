import { readFileSync } from "node:fs";
import { runCommand } from "../../../src/base/command.ts";
import type { TarEntry } from "./test-image.ts";

/** A program of this machine with its libraries, as the files of a layer. */
export async function layerWithProgram(path: string): Promise<TarEntry[]> {
  const libraries = (await runCommand("ldd", [path])).stdout.match(/\/\S+/g) ?? [];
  return [path, ...libraries].map((one) => ({
    name: one.slice(1),
    content: readFileSync(one),
    mode: 0o755,
  }));
}
