// Writes V8's code cache of the daemon's bundle beside it, for the Node that runs this script.
// Usage: cache-daemon-code.mjs BUNDLE
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import nodeModule from "node:module";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";

const bundle = process.argv[2];
const source = nodeModule.wrap(readFileSync(bundle, "utf8"));
// V8 would otherwise compile each function at its first call, and the daemon cannot be run here.
setFlagsFromString("--no-lazy");
const script = new Script(source, { filename: bundle });
// A cache is only accepted under the flags with which it was written.
setFlagsFromString("--lazy");
writeFileSync(`${bundle}.new.code`, script.createCachedData(), { flush: true });
renameSync(`${bundle}.new.code`, `${bundle}.code`);
