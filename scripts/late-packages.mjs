// Keeps packages that most runs of skepd never use out of the daemon's bundle (docs/decisions/0019). Each gets a bundle of its
// own in dist/skep/lib, which is loaded when one of its exports is first read. The code imports them as usual, but must
// not use them at the top level of a module.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const names = ["@grpc/proto-loader", "croner", "prom-client", "tar-stream", "yaml"];

/** For `entryPoints` of esbuild. */
export const packageEntryPoints = Object.fromEntries(
  names.map((name) => [`lib/${name}`, require.resolve(name)]),
);

/** An esbuild plugin that replaces each package by getters for its exports. */
export function loadOnFirstUse(build) {
  replaceByGetters(build, names, (name) => `./lib/${name}.cjs`);
  build.onResolve({ filter: /./, namespace: "late" }, () => ({ external: true }));
}

/**
 * The same for a bundle that must be one file: the packages stay in it, and are evaluated on first use. So are the
 * modules of Node that most commands do not need.
 */
export function evaluateOnFirstUse(build) {
  const builtins = ["child_process", "crypto", "https", "readline", "readline/promises", "tls", "zlib"];
  const late = [...names, ...builtins.map((name) => `node:${name}`)];
  build.onResolve({ filter: /^node:/, namespace: "late" }, () => ({ external: true }));
  replaceByGetters(build, late, (name) => require.resolve(name));
}

function replaceByGetters({ onResolve, onLoad }, late, fileOf) {
  onResolve({ filter: new RegExp(`^(${late.join("|")})$`) }, ({ path }) => ({ path, namespace: "late" }));
  onLoad({ filter: /./, namespace: "late" }, ({ path }) => ({
    resolveDir: import.meta.dirname,
    contents: `let loaded;
      for (const key of ${JSON.stringify(Object.keys(require(path)))}) {
        const get = () => (loaded ??= require(${JSON.stringify(fileOf(path))}))[key];
        Object.defineProperty(exports, key, { get, enumerable: true });
      }`,
  }));
}
