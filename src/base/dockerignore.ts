import { posix } from "node:path";

/** Pure: the patterns of a .dockerignore file, relative to the context. One that begins with "!" is an exception. */
export function ignorePatterns(text: string): string[] {
  const lines = text.replace(/^\ufeff/, "").split("\n");
  return lines
    .filter((line) => !line.startsWith("#") && line.trim() !== "")
    .map((line) => {
      const [, mark = "", glob = ""] = /^(!?)\s*(.*)$/s.exec(line.trim()) ?? [];
      return mark + (posix.normalize(glob).replace(/^\/|\/$/g, "") || "/");
    });
}
