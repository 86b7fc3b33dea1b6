import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The paths of the pack files of a repository in a folder, largest first. */
export function packsOf(repository: string): string[] {
  return readdirSync(join(repository, "data"), { recursive: true, encoding: "utf8" })
    .filter((name) => /\/[\da-f]{64}$/.test(name))
    .map((name) => join(repository, "data", name))
    .sort((a, b) => statSync(b).size - statSync(a).size);
}

/** Changes one bit near the start of a file, as a failing disk would. */
export function changeByte(path: string): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(60) ^ 1, 60);
  writeFileSync(path, bytes);
}
