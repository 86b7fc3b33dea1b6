// Lets root run tests as the user "nobody", so that it notices a test of `npm test` that needs root.
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { tempFolder } from "../folders.ts";

const nobody = 65534;
// The user may still read everything, because the checkout or Node may lie in root's home. Without the secure bit,
// access(2) would not count that right.
const readsAll = [
  "--inh-caps=+dac_read_search",
  "--ambient-caps=+dac_read_search",
  "--securebits=+no_setuid_fixup",
];
const probe = `fs.accessSync(path.resolve("package.json"), fs.constants.R_OK);
  fs.rmdirSync(fs.mkdtempSync(os.tmpdir() + "/skep-"));
  for (const program of ["node_modules/.bin/mocha", "node_modules/.bin/esbuild", "bin/skep.cjs"])
    fs.accessSync(program, fs.constants.X_OK);
  if (fs.existsSync(".git")) child_process.execFileSync("git", ["rev-parse", "HEAD"]);`;

/** The words before a command that runs as that user. Undefined if the machine does not allow it. */
export function asOrdinaryUser(): string[] | undefined {
  const home = tempFolder("home");
  // Git refuses the checkout of another user.
  writeFileSync(join(home, ".gitconfig"), "[safe]\ndirectory = *\n");
  const ofRoot = Object.keys(process.env).filter((name) => name.startsWith("XDG_"));
  const args = [
    ...[`--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups", ...readsAll],
    // A change of the user cancels the signal that ends the process with its parent.
    "--pdeathsig=keep",
    ...["env", ...ofRoot.flatMap((name) => ["-u", name]), `HOME=${home}`],
  ];
  const works = (program: string, ...words: string[]) => spawnSync(program, words).status === 0;
  const isAllowed =
    works("chown", `${nobody}`, home) && works("setpriv", ...args, process.execPath, "-e", probe);
  return isAllowed ? ["setpriv", ...args] : undefined;
}
