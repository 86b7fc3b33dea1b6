const { existsSync, readFileSync } = require("node:fs");
const { createRequire, wrap } = require("node:module");
const { dirname } = require("node:path");
const { Script } = require("node:vm");

/** Runs a bundle of dist/skep with V8's code cache (docs/decisions/0019-bundles.md). */
module.exports = (bundle, onCompiled) => {
  const code = `${bundle}.code`;
  // V8 ignores a code cache from another version of Node, and compiles the source instead.
  const cachedData = existsSync(code) ? readFileSync(code) : undefined;
  const script = new Script(wrap(readFileSync(bundle, "utf8")), { filename: bundle, cachedData });
  onCompiled?.();
  script.runInThisContext()({}, createRequire(bundle), {}, bundle, dirname(bundle));
};
