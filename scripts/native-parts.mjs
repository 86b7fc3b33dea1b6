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
  const wanted = koffiPackage(processor);
  const installed = join(modules, wanted.name);
  const koffi = existsSync(installed) ? installed : fetchPackage(wanted);
  cpSync(join(koffi, `linux_${processor}/koffi.node`), join(folder, `koffi-${processor}.node`));
  copyLevel(processor, folder);
}

/** Copies the part that needs no download, because classic-level has the files of all processors. */
export function copyLevel(processor, folder) {
  const level = {
    x64: "linux-x64/classic-level.node",
    arm64: "linux-arm64/classic-level.armv8.node",
  }[processor];
  cpSync(
    join(modules, "classic-level/prebuilds", level),
    join(folder, `classic-level-${processor}.node`),
  );
}

/** The npm package with koffi's native code for a processor, as the lock file has it. */
export function koffiPackage(processor) {
  const name = `@koromix/koffi-linux-${processor}`;
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
  const { version, integrity } = packages[`node_modules/${name}`];
  return { name, version, integrity };
}

/** Downloads an npm package that node_modules does not have, and returns its folder, which is cached. */
export function fetchPackage({ name, version, integrity }) {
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
  if (`sha512-${hash}` !== integrity) {
    throw new Error(`${archive} is not the expected file: its SHA-512 is ${hash}`);
  }
  execFileSync("tar", ["-xzf", archive, "--strip-components=1"], { cwd: temporary });
  rmSync(join(temporary, archive));
  renameSync(temporary, folder);
  return folder;
}
