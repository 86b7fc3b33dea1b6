// Creates dist/skep/console, the page that `skep dashboard` serves, from src/console/pages.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { writeLicences } from "./licences.mjs";

const root = join(import.meta.dirname, "..");
const outdir = join(root, "dist/skep/console");

rmSync(outdir, { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: ["main.tsx", "index.html", "icon.svg"].map((name) => join(root, "src/console/pages", name)),
  outdir,
  loader: { ".html": "copy", ".svg": "copy", ".woff2": "file" },
  bundle: true,
  splitting: true,
  minify: true,
  format: "esm",
  target: ["chrome120", "firefox121", "safari17.4"],
  metafile: true,
  logLevel: "warning",
});
writeLicences(metafile, `${outdir}.licences`);
