import { existsSync, readdirSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import { gzipSync } from "node:zlib";

export interface Asset {
  readonly type: string;
  readonly bytes: Buffer;
  readonly gzipped: Buffer;
}

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".woff2": "font/woff2",
  ".svg": "image/svg+xml",
};

/** Loads the console's static files into memory, by URL path, so that requests never touch the file system. */
export function readAssets(): ReadonlyMap<string, Asset> {
  // This code runs either in the bundle in dist/skep, or as a module in dist/src/console/server.
  const folder = ["console", "../../../skep/console"]
    .map((path) => join(import.meta.dirname, path))
    .find((path) => existsSync(path));
  if (folder === undefined) {
    throw new Error('the page of the console has not been built; run "npm run build"');
  }
  return new Map(
    readdirSync(folder).map((name) => {
      const bytes = readFileSync(join(folder, name));
      const type = types[extname(name)] ?? "application/octet-stream";
      return [name === "index.html" ? "/" : `/${name}`, { type, bytes, gzipped: gzipSync(bytes) }];
    }),
  );
}
