// The prebuilt native code of koffi and classic-level that the daemon's bundle loads: one file of each per processor.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const modules = join(root, "node_modules");

/** Supported processors, by Node's names. */
export const processors = ["x64", "arm64"];

/**
 * Replaces the modules that would look for native code in node_modules, by the end of their path. The file name is put
 * together from parts, because the bundler would otherwise look for the file.
 */
export const loaders = {
  "koffi/src/koffi/src/static.js":
    'export const loadStatic = () => require(["./native/koffi", `${process.arch}.node`].join("-"));',
  "classic-level/binding.js":
    'module.exports = require(["./native/classic-level", `${process.arch}.node`].join("-"));',
};

/** Copies the files for one processor to a folder. */
export function copyNativeParts(processor, folder) {
  const name = `@koromix/koffi-linux-${processor}`;
  const { version } = JSON.parse(readFileSync(join(modules, "koffi/package.json"), "utf8"));
  const installed = join(modules, name);
  const koffi = existsSync(installed) ? installed : fetchPackage(name, version);
  const level = {
    x64: "linux-x64/classic-level.node",
    arm64: "linux-arm64/classic-level.armv8.node",
  }[processor];
  cpSync(join(koffi, `linux_${processor}/koffi.node`), join(folder, `koffi-${processor}.node`));
  cpSync(
    join(modules, "classic-level/prebuilds", level),
    join(folder, `classic-level-${processor}.node`),
  );
}

/**
 * Downloads an npm package that node_modules does not have, and returns its folder, which is cached. `integrity` is the
 * archive's SHA-512.
 */
export function fetchPackage(name, version, integrity) {
  const folder = join(modules, ".cache/skep", `${name.replace("/", "+")}-${version}`);
  if (existsSync(folder)) return folder;
  const temporary = `${folder}.${process.pid}`;
  mkdirSync(temporary, { recursive: true });
  const archive = execFileSync("npm", ["pack", "--loglevel=error", `${name}@${version}`], {
    cwd: temporary,
    encoding: "utf8",
  }).trim();
  const hash = createHash("sha512")
    .update(readFileSync(join(temporary, archive)))
    .digest("base64");
  if (integrity !== undefined && hash !== integrity) {
    throw new Error(`${archive} is not the expected file: its SHA-512 is ${hash}`);
  }
  execFileSync("tar", ["-xzf", archive, "--strip-components=1"], { cwd: temporary });
  rmSync(join(temporary, archive));
  renameSync(temporary, folder);
  return folder;
}
