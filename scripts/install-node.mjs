// Downloads the Node of the Debian package, and copies it into a folder. This file runs on the host's older Node.
// Usage: install-node.mjs FOLDER
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { fetchPackage } from "./native-parts.mjs";
import { nodePackage } from "./shipped-node.mjs";

const [folder] = process.argv.slice(2);
const wanted = nodePackage(process.arch);
// Where there is no such package, the check tells how to get a newer Node.
if (process.platform !== "linux" || wanted.integrity === undefined) await import("../bin/check-node.cjs");

console.log(`installing Node ${wanted.version} for make; the host keeps its Node ${process.versions.node}`);
const program = join(fetchPackage(wanted), "bin/node");
mkdirSync(folder, { recursive: true });
// A link would break when `npm ci` empties node_modules.
copyFileSync(program, join(folder, "node"));
