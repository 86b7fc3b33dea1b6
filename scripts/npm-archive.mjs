// Makes the npm package without lifecycle scripts, which npm may block (docs/decisions/0026-packages.md).
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("..", import.meta.url));

/** Runs npm, and returns its output. An npm that has started this script passes on no place to install to. */
export function npm(cwd, ...words) {
  const isInherited = ([name]) => !/^npm_(config_(global|location|.*prefix)$|package_)/.test(name);
  const env = Object.fromEntries(Object.entries(process.env).filter(isInherited));
  return execFileSync("npm", words, { cwd, env, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();
}

/** Builds the programs in the checkout `cwd`, after it has installed the packages that the build lacks. */
export function buildPrograms(cwd) {
  try {
    execFileSync(process.execPath, ["scripts/missing-packages.mjs"], { cwd, stdio: "ignore" });
  } catch {
    npm(cwd, "install", "--no-save", "--ignore-scripts", "--include=dev", "--loglevel=error");
  }
  npm(cwd, "run", "--silent", "generate");
  rmSync(join(cwd, "dist"), { recursive: true, force: true });
  // Checking the types would take most of an installation's time.
  execFileSync("node_modules/.bin/tsc", ["--noCheck"], { cwd, stdio: "inherit" });
  npm(cwd, "run", "--silent", "bundle");
}

/** Writes the archive of a built checkout into the folder `destination`, and returns its path. */
export function packArchive(checkout, destination, isWanted = () => true) {
  const whole = JSON.parse(readFileSync(join(checkout, "package.json")));
  // The bundles contain the dependencies, so an installation downloads nothing.
  const { scripts, dependencies, bundleDependencies, devDependencies, overrides, ...manifest } = whole;
  const folder = mkdtempSync(join(tmpdir(), "skep-pack-"));
  try {
    for (const path of [...manifest.files, "README.md", "LICENSE"])
      cpSync(join(checkout, path), join(folder, path), { recursive: true, verbatimSymlinks: true, filter: isWanted });
    writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
    npm(folder, "pack", "--loglevel=error", "--pack-destination", destination);
    return join(destination, `${manifest.name}-${manifest.version}.tgz`);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
