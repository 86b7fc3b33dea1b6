#!/usr/bin/env node
require("./check-node.cjs");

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
