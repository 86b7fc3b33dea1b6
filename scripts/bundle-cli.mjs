// Creates dist/skep/skep.cjs from the built command line, and V8's code cache for it. With both `skep` needs little
// more time than Node itself (docs/decisions/0019-bundles.md). Without them bin/skep runs the modules.
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { inAscii } from "./ascii-source.mjs";
import { evaluateOnFirstUse } from "./late-packages.mjs";
import { writeLicences } from "./licences.mjs";

// Usage: bundle-cli.mjs [folder of the build [file to make]]
const [built = join(dirname(dirname(fileURLToPath(import.meta.url))), "dist"), file] = process.argv.slice(2);
const bundle = resolve(file ?? join(built, "skep/skep.cjs"));
// Packages that the command line must not load, because each would take longer than everything else.
const tooHeavy = /node_modules\/(@grpc|protobufjs|pino|koffi|level|node-forge)\//;

rmSync(`${bundle}.code`, { force: true });
await makeBundle();
execFileSync(process.execPath, [fileURLToPath(new URL("cache-cli-code.mjs", import.meta.url)), bundle], {
  stdio: ["ignore", "ignore", "inherit"],
});

async function makeBundle() {
  const { metafile, outputFiles } = await build({
    entryPoints: [join(built, "src/cli/main.js")],
    outfile: bundle,
    write: false,
    bundle: true,
    minify: true,
    platform: "node",
    target: "node26",
    format: "cjs",
    define: { "import.meta.dirname": "__dirname" },
    // `import()` would start Node's loader for ES modules.
    supported: { "dynamic-import": false },
    plugins: [{ name: "late-packages", setup: evaluateOnFirstUse }],
    metafile: true,
    logLevel: "warning",
  });
  mkdirSync(dirname(bundle), { recursive: true });
  writeFileSync(bundle, inAscii(outputFiles[0].text));
  writeLicences(metafile, `${bundle}.licences`);
  const wrong = Object.keys(metafile.inputs).filter((path) => tooHeavy.test(path));
  if (wrong.length > 0) throw new Error(`the command line must not load ${wrong[0]}`);
}
