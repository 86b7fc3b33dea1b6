import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { LiveContainer } from "./driver.ts";
import type { Path } from "./project.ts";

/** The file that may come from the project, and the one that the program makes beside it; "" for none. */
export function filesAt({ resolve }: LiveContainer, path: Path): [string, string] {
  if (path === "/app/app.conf") return [resolve(path), ""];
  if (path === "/app/db.sqlite3") return ["", resolve(path, "-wal")];
  if (path === "/sockets") return ["", ""];
  return [resolve(path, "/app.conf"), resolve(path, "/rows")];
}

export function textOf(file: string): string {
  try {
    return existsSync(file) ? readFileSync(file, "latin1") : "";
  } catch {
    return ""; // It has just been removed.
  }
}

export function markersIn(text: string): string[] {
  return text.match(/^marker-\d+$/gm) ?? [];
}

export function markersBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.name.startsWith("db_")) return []; // The databases beside a project check their own rows.
    if (entry.isFile()) return markersIn(textOf(path));
    return entry.isDirectory() && entry.name !== ".trash" ? markersBelow(path) : [];
  });
}

export function listed(markers: readonly string[]): string {
  return `${markers.length} markers, from ${markers[0]} to ${markers.at(-1)}`;
}
