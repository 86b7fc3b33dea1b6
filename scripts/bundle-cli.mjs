// Creates dist/skep/skep.cjs from the built command line, and V8's code cache for it. With both `skep` needs little
// more time than Node itself (docs/decisions/0019-one-file-for-the-cli.md). Without them bin/skep runs the modules.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import nodeModule, { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import vm from "node:vm";
import { build } from "esbuild";
import { writeLicences } from "./licences.mjs";

// Usage: bundle-cli.mjs [folder of the build [file to make]]
const [built = join(dirname(dirname(fileURLToPath(import.meta.url))), "dist"), file] =
  process.argv.slice(2).filter((word) => word !== "--run");
const bundle = resolve(file ?? join(built, "skep/skep.cjs"));
const codeOf = `${bundle}.code`;
// Packages that the command line must not load, because each would take longer than everything else.
const tooHeavy = /node_modules\/(@grpc|protobufjs|pino|koffi|level|node-forge)\//;

if (process.argv.includes("--run")) {
  keepCode();
} else {
  rmSync(codeOf, { force: true });
  await makeBundle();
  // A separate process runs the bundle once, because V8's code cache contains only the functions that were used.
  const { status } = spawnSync(
    process.execPath,
    [fileURLToPath(import.meta.url), built, bundle, "--run"],
    { stdio: ["ignore", "ignore", "inherit"] },
  );
  if (status !== 0) throw new Error(`cannot create the code cache of ${bundle}: exit code ${status}`);
}

async function makeBundle() {
  const { metafile } = await build({
    entryPoints: [join(built, "src/cli/main.js")],
    outfile: bundle,
    bundle: true,
    minify: true,
    platform: "node",
    target: "node20",
    format: "cjs",
    define: { "import.meta.dirname": "__dirname" },
    // `import()` would start Node's loader for ES modules.
    supported: { "dynamic-import": false },
    plugins: [{ name: "late-child-process", setup: lateChildProcess }],
    metafile: true,
    logLevel: "warning",
  });
  writeLicences(metafile, `${bundle}.licences`);
  const wrong = Object.keys(metafile.inputs).filter((path) => tooHeavy.test(path));
  if (wrong.length > 0) throw new Error(`the command line must not load ${wrong[0]}`);
}

// The commands fail at their first request, by which time they have run most of the code that they need.
function keepCode() {
  const script = new vm.Script(nodeModule.wrap(readFileSync(bundle, "utf8")), { filename: bundle });
  const project = mkdtempSync(join(tmpdir(), "skep-code-"));
  const file = join(project, "compose.yaml");
  writeFileSync(file, 'services:\n  web:\n    image: "web:1"\n    ports: [8080:80]\n    deploy: { replicas: 2 }\n');
  process.on("exit", () => {
    rmSync(project, { recursive: true });
    writeFileSync(codeOf, script.createCachedData());
    process.exitCode = 0;
  });
  process.stderr.write = () => true;
  const run = script.runInThisContext();
  for (const words of [["service", "create", "--help"], ["service", "ls"], ["deploy", "-f", file]]) {
    process.argv.splice(2, Infinity, "-H", `unix://${project}/no.sock`, ...words);
    run({}, createRequire(bundle), {}, bundle, dirname(bundle));
  }
}

// commander loads node:child_process, and with it Node's network modules, to run subcommands from separate files. Skep
// has none, so the module is loaded only when it is called.
function lateChildProcess({ onResolve, onLoad }) {
  onResolve({ filter: /^node:child_process$/ }, ({ importer }) =>
    importer.includes("/commander/") ? { path: "child_process", namespace: "late" } : undefined,
  );
  onLoad({ filter: /.*/, namespace: "late" }, () => ({
    contents: 'exports.spawn = (...words) => require("node:child_process").spawn(...words);',
    loader: "js",
  }));
}
