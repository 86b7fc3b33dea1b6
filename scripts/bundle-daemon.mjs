// Creates dist/skep/skepd.cjs and its code cache from the built daemon, which start faster than its modules
// (docs/decisions/0019-bundles.md), and copies the native code that it loads, so that dist/skep needs no
// node_modules. If the bundle is missing or older than the build, bin/skepd runs the modules.
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { inAscii } from "./ascii-source.mjs";
import { writeLicences } from "./licences.mjs";
import { loadOnFirstUse, packageEntryPoints } from "./late-packages.mjs";
import { copyNativeParts, loaders } from "./native-parts.mjs";

const dist = join(dirname(dirname(fileURLToPath(import.meta.url))), "dist");
const bundle = join(dist, "skep/skepd.cjs");

rmSync(`${bundle}.code`, { force: true });
const { metafile, outputFiles } = await build({
  // The threads start often, so each has a small bundle of its own.
  entryPoints: {
    skepd: join(dist, "src/daemon/main.js"),
    "layer-thread-main": join(dist, "src/image/layers/layer-thread-main.js"),
    "archive-thread-main": join(dist, "src/worker/containers/archive-thread-main.js"),
    "file-thread-main": join(dist, "src/builder/files/file-thread-main.js"),
    "manifest-thread-main": join(dist, "src/platform/storage/worker/manifest/manifest-thread-main.js"),
    "search-thread-main": join(dist, "src/runtime/logs/search/search-thread-main.js"),
    "resolver-main": join(dist, "src/daemon/networks/resolver-main.js"),
    ...packageEntryPoints,
  },
  outdir: dirname(bundle),
  outExtension: { ".js": ".cjs" },
  write: false,
  bundle: true,
  platform: "node",
  target: "node26",
  format: "cjs",
  // The source stays in the daemon's memory. Names are kept, so that stack traces remain readable.
  minifyWhitespace: true,
  lineLimit: 200,
  legalComments: "none",
  define: { "import.meta.url": "bundleUrl", "import.meta.dirname": "__dirname" },
  // A script from the code cache cannot use `import()`.
  supported: { "dynamic-import": false },
  plugins: [
    { name: "native-code-beside", setup: loadNativeCodeBeside },
    { name: "dns-codec-only", setup: loadOnlyDnsCodec },
    { name: "late-packages", setup: loadOnFirstUse },
  ],
  banner: { js: '"use strict"; const bundleUrl = require("node:url").pathToFileURL(__filename).href;' },
  metafile: true,
  logLevel: "warning",
});
copyNativeParts(process.arch, join(dist, "skep/native"));
mkdirSync(join(dist, "skep/lib/@grpc"), { recursive: true });
for (const { path, text } of outputFiles) writeFileSync(path, inAscii(text));
writeLicences(metafile, `${bundle}.licences`);
execFileSync(process.execPath, [fileURLToPath(new URL("cache-daemon-code.mjs", import.meta.url)), bundle]);

// The clients and servers of dns2 are unused, and would load TLS, HTTP and HTTP/2 into the resolver process.
function loadOnlyDnsCodec({ onLoad }) {
  onLoad({ filter: /node_modules\/dns2\/index\.mjs$/ }, () => ({
    contents: 'import Packet from "./packet.js"; export default { Packet };',
  }));
}

function loadNativeCodeBeside({ onLoad, onEnd }) {
  const replaced = new Set();
  onLoad({ filter: /node_modules\/(koffi|classic-level)\// }, ({ path }) => {
    const end = Object.keys(loaders).find((name) => path.endsWith(`/node_modules/${name}`));
    if (end !== undefined) replaced.add(end);
    return { contents: loaders[end] ?? readFileSync(path, "utf8"), loader: "js" };
  });
  onEnd(() => {
    const kept = Object.keys(loaders).filter((name) => !replaced.has(name));
    if (kept.length > 0)
      throw new Error(`no module ${kept.join(" and ")}: its package has changed`);
  });
}
