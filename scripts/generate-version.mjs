// Writes the version of package.json and the current commit to src/gen/version.ts.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const [id, seconds] = git("log", "-1", "--no-show-signature", "--format=%H %ct").trim().split(" ");
// For a git address, npm may build sources without their history. prepare.mjs then passes on the address.
const resolved = /#([\da-f]{40})$/.exec(process.env.SKEP_BUILD_SOURCE ?? "")?.[1];
// Git's own short forms depend on its version and on the size of the clone.
const commit = (id || resolved || "").slice(0, 8);
const time = seconds === undefined ? "" : new Date(seconds * 1000).toISOString().replace(".000", "");

const names = { version, commit, time };
mkdirSync(join(root, "src/gen"), { recursive: true });
writeFileSync(
  join(root, "src/gen/version.ts"),
  Object.entries(names)
    .map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};\n`)
    .join(""),
);

// Sources from an archive have no git history. Git would then use that of a parent folder.
function git(...words) {
  if (!existsSync(join(root, ".git"))) return "";
  try {
    return execFileSync("git", words, {
      cwd: root,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    });
  } catch {
    return "";
  }
}
