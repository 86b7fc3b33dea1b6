// Builds this checkout, and installs `skep` and `skepd` for the user. The checkout is not needed afterwards.
// Usage: install.mjs [PREFIX]. The default is npm's global prefix, or ~/.local if the user may not write there.
import "../bin/check-node.cjs";
import { accessSync, constants, existsSync, mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { buildPrograms, npm, packArchive, root } from "./npm-archive.mjs";

const [named, ...more] = process.argv.slice(2);
if (more.length > 0 || named?.startsWith("-")) {
  console.error("usage: node scripts/install.mjs [PREFIX]; the commands go into PREFIX/bin");
  process.exit(2);
}
const folder = mkdtempSync(join(tmpdir(), "skep-install-"));
try {
  const prefix = choosePrefix();
  console.log("Building Skep, which takes about a minute");
  buildPrograms(root);
  npm(folder, "install", "--global", "--prefix", prefix, "--offline", "--loglevel=error", packArchive(root, folder));
  const bin = join(prefix, "bin");
  console.log(`Installed skep and skepd in ${bin}`);
  if (!process.env.PATH?.split(delimiter).includes(bin))
    console.log(`Your shell does not look there. Run this, and add it to your profile:\n  export PATH="${bin}:$PATH"`);
} catch (error) {
  console.error(`Skep was not installed: ${error.message}`);
  process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true });
}

function choosePrefix() {
  const places = named ? [named] : [process.env.npm_config_prefix || npm(folder, "prefix", "--global"), join(homedir(), ".local")];
  const prefix = places.find((place) => ["bin", "lib/node_modules"].every((name) => mayWrite(resolve(place, name))));
  if (prefix === undefined) throw new Error(`you may not write to ${places.join(" or ")}; name another folder as the argument`);
  return resolve(prefix);
}

function mayWrite(path) {
  if (!existsSync(path)) return mayWrite(dirname(path));
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
