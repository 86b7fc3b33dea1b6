// Writes V8's code cache of the daemon's bundle beside it, for the Node that runs this script. It runs `skepd --version`,
// so that the cache has the functions that load the modules. A cache of all functions would cost each daemon 8 MB.
// Usage: cache-daemon-code.mjs BUNDLE
import { readFileSync, writeFileSync } from "node:fs";
import nodeModule, { createRequire } from "node:module";
import { dirname } from "node:path";
import v8 from "node:v8";
import { Script } from "node:vm";

const bundle = process.argv[2];
const script = new Script(nodeModule.wrap(readFileSync(bundle, "utf8")), { filename: bundle });
// A cache is only accepted under the flags with which it was written, and the daemon sets its own after loading it.
v8.setFlagsFromString = () => {};
process.on("exit", () => writeFileSync(`${bundle}.code`, script.createCachedData()));
process.argv.splice(2, Infinity, "--version");
script.runInThisContext()({}, createRequire(bundle), {}, bundle, dirname(bundle));
