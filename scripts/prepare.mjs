// npm runs this script before it packs the sources, for `npm pack` and for an installation from git. It also runs it
// after `npm install` in a checkout, where there is nothing to do.
import { lstatSync, mkdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { copyNativeParts, processors } from "./native-parts.mjs";
import { buildPrograms, root } from "./npm-archive.mjs";

const { env } = process;
// The first variable is set only while npm packs. The second one marks the `npm install` that npm runs before that.
if (env.npm_package_resolved !== undefined && env._PACOTE_NO_PREPARE_ === undefined) {
  env.SKEP_BUILD_SOURCE = env.npm_package_resolved;
  buildPrograms(root);
  // The package may be installed on a machine with another processor.
  if (env.npm_command !== "install")
    for (const cpu of processors) copyNativeParts(cpu, "dist/skep/native");
  freePlace();
}

/**
 * `npm install --global` of a git address first runs a global `npm install` in its clone. That creates a link to the
 * clone where the package is unpacked next, but the clone is deleted at the end. A folder must replace the link.
 * The link would also destroy what npm has downloaded there, which `bundleDependencies` in package.json prevents.
 */
function freePlace() {
  const { name } = JSON.parse(readFileSync("package.json", "utf8"));
  const place = join(env.npm_config_global_prefix ?? "", "lib/node_modules", name);
  if (
    env.npm_config_global !== "true" ||
    !lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink()
  )
    return;
  if (realpathSync(place) !== realpathSync(".")) return;
  rmSync(place);
  mkdirSync(place);
}
