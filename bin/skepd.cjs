#!/usr/bin/env node
require("./check-node.cjs");

// Each write to a stalled disk keeps a thread of Node's pool. With the default of four, none would be left for reads.
process.env.UV_THREADPOOL_SIZE ??= "16";

const { existsSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");

const [bundle, modules] = ["skep/skepd.cjs", "src/daemon/main.js"].map((path) => join(__dirname, "../dist", path));

// `npm run build` bundles the daemon into one file. After a build by tsc alone, the bundle may be outdated, so the
// separate modules run instead.
if (madeAtMs(bundle) > madeAtMs(modules)) runBundle();
else import(pathToFileURL(modules).href);

// Nearly all that loading allocates survives, so V8 would enlarge its young generation for work that never comes again.
// The code cache is accepted only under the default flags, so the flag is set after it has been read.
// From then on, src/base/heap.ts adjusts it.
function runBundle() {
  const { setFlagsFromString } = require("node:v8");
  require("./run-bundle.cjs")(bundle, () => setFlagsFromString("--semi-space-growth-factor=1"));
}

function madeAtMs(path) {
  return existsSync(path) ? statSync(path).mtimeMs : 0;
}
