// Creates skep_VERSION_ARCH.deb from the build in dist/ (docs/decisions/0026-packages.md).
// Usage: make-package.mjs [amd64|arm64]
import { renameSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { goArchitecture } from "../dist/src/base/architectures.js";
import { skepVersion } from "../dist/src/base/version.js";
import { makePackage, packagedArchitectures as architectures } from "../dist/src/cli/node/package/make-package.js";

const architecture = process.argv[2] ?? goArchitecture(process.arch);
if (!architectures.includes(architecture)) {
  console.error(`there is no package for ${process.argv[2] ?? process.arch}; choose ${architectures.join(" or ")}`);
  process.exit(1);
}
const file = fileURLToPath(new URL(`../skep_${skepVersion}_${architecture}.deb`, import.meta.url));
writeFileSync(`${file}.${process.pid}`, await makePackage(architecture));
renameSync(`${file}.${process.pid}`, file);
console.log(file);
