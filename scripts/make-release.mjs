// Writes the files of a release. They are built in a new clone, so that only the commit decides their bytes.
// Usage: make-release.mjs [FOLDER]. The default is release/.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { copyNativeParts, processors } from "./native-parts.mjs";
import { buildPrograms, packArchive, root } from "./npm-archive.mjs";

const run = (program, ...words) => execFileSync(program, words, { cwd: root, encoding: "utf8" }).trim();
const destination = resolve(process.argv[2] ?? join(root, "release"));

// npm packs the modes that it finds.
process.umask(0o022);
if (run("git", "status", "--porcelain") !== "") console.error("The release lacks the changes that are not committed.");
const clone = mkdtempSync(join(tmpdir(), "skep-release-"));
try {
  run("git", "clone", "--quiet", "-c", "core.autocrlf=false", "-c", "advice.detachedHead=false", root, clone);
  buildPrograms(clone);
  for (const processor of processors) copyNativeParts(processor, join(clone, "dist/skep/native"));
  const files = [
    // V8's code caches differ from run to run, and fit only one version of Node.
    packArchive(clone, clone, (path) => !path.endsWith(".code")),
    ...["amd64", "arm64"].map((name) => run(process.execPath, join(clone, "scripts/make-package.mjs"), name)),
    join(clone, "dist/skep/package/root/usr/share/doc/skep/skep.cdx.json"),
  ];
  mkdirSync(destination, { recursive: true });
  for (const file of files) copyFileSync(file, join(destination, basename(file)));
  const sums = files.map((file) => `${createHash("sha256").update(readFileSync(file)).digest("hex")}  ${basename(file)}\n`);
  writeFileSync(join(destination, "SHA256SUMS"), sums.join(""));
  console.log(`${sums.join("")}These files and SHA256SUMS are in ${destination}.`);
} finally {
  rmSync(clone, { recursive: true });
}
