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
if (madeAtMs(bundle) > madeAtMs(modules)) require("./run-bundle.cjs")(bundle);
else import(pathToFileURL(modules).href);

function madeAtMs(path) {
  return existsSync(path) ? statSync(path).mtimeMs : 0;
}
