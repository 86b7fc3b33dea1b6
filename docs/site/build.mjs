// Builds the manual as a static site (decision 0222).
// Usage: build.mjs [REPOSITORY [FOLDER]]. It replaces FOLDER/html, unless a link is dead.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { build } from "vitepress";
import { deadAnchors } from "./dead-anchors.mjs";
import { copyPages } from "./pages.mjs";

const here = import.meta.dirname;
const repository = resolve(process.argv[2] ?? join(here, "../.."));
const output = resolve(process.argv[3] ?? join(here, "dist"), "html");

// VitePress compiles each page into a module that imports Vue, so the pages must lie below this package.
mkdirSync(join(here, "dist"), { recursive: true });
const root = mkdtempSync(join(here, "dist/pages-"));
process.on("exit", () => rmSync(root, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

failOn(copyPages(repository, root));
mkdirSync(join(root, ".vitepress/theme"), { recursive: true });
writeFileSync(join(root, ".vitepress/config.mjs"), 'export { default } from "../../../config.mjs";');
writeFileSync(join(root, ".vitepress/theme/index.mjs"), 'export { default } from "../../../../theme.mjs";');
// The configuration reads the index from here.
process.env.SKEP_SITE_PAGES = root;
await build(root);

const built = join(root, ".vitepress/dist");
failOn(deadAnchors(built));
rmSync(output, { recursive: true, force: true });
cpSync(built, output, { recursive: true });
console.log(`The site is in ${output}.`);

function failOn(deadLinks) {
  for (const { page, link } of deadLinks) console.error(`${page}: dead link to ${link}`);
  if (deadLinks.length > 0) process.exit(1);
}
