// Brings dist up to date without checking types: it compiles only the sources that are newer than their output.
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";

const { include, exclude } = JSON.parse(readFileSync("tsconfig.json", "utf8"));

export async function compileChanged() {
  if (newest(["package.json", ...filesIn("proto")]) > changedAt("src/gen/version.ts")) npmRun("generate");
  else if (newest(filesIn("src")) > changedAt("src/gen/messages.ts"))
    execFileSync(process.execPath, ["scripts/generate-messages.mjs"], { stdio: "inherit" });
  const outputs = include.flatMap((folder) => filesIn(join("dist", folder))).filter((path) => path.endsWith(".js"));
  for (const path of outputs) if (!existsSync(path.replace(/^dist\/(.*)js$/, "$1ts"))) rmSync(path);
  const entryPoints = include
    .flatMap(filesIn)
    .filter((path) => /(?<!\.d)\.ts$/.test(path) && changedAt(path) > changedAt(outputOf(path)));
  if (entryPoints.length === 0) return;
  await build({
    entryPoints,
    outdir: "dist",
    outbase: ".",
    format: "esm",
    platform: "node",
    target: "node26",
    sourcemap: true,
    sourcesContent: false,
    // Nothing is bundled, but esbuild lets a plugin rename imports only in this mode.
    bundle: true,
    treeShaking: false,
    plugins: [{ name: "import-outputs", setup: importOutputs }],
  });
}

/** Renews the bundles that `skep` and `skepd` run, if a source of theirs has changed. */
export function bundleChanged() {
  const sources = ["dist/src", "packaging", ...exclude].flatMap(filesIn);
  if (newest(sources) > changedAt("dist/skep/package/downloads.json")) npmRun("bundle");
}

export function lastEditMs() {
  return newest([...include, "proto"].flatMap(filesIn));
}

function outputOf(source) {
  return join("dist", source.replace(/ts$/, "js"));
}

function importOutputs({ onResolve }) {
  onResolve({ filter: /./ }, ({ kind, path }) =>
    kind === "entry-point" ? undefined : { path: path.replace(/\.ts$/, ".js"), external: true },
  );
}

function filesIn(folder) {
  return existsSync(folder) ? readdirSync(folder, { recursive: true }).map((path) => join(folder, path)) : [];
}

function newest(paths) {
  return Math.max(...paths.map(changedAt));
}

function changedAt(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function npmRun(script) {
  execFileSync("npm", ["run", "--silent", script], { stdio: "inherit" });
}
