// Creates skep_VERSION_ARCH.deb from the build in dist/ (docs/decisions/0026-packages.md). It contains both bundles
// with their native code, and Node. Usage: make-package.mjs [amd64|arm64]
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { billOfMaterials } from "./licences.mjs";
import { copyNativeParts, fetchPackage } from "./native-parts.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const tree = join(root, `dist/package-${process.pid}`);
const program = join(tree, "usr/lib/skep");

// The source also runs on Node 20, which gets no more security fixes.
const nodeVersion = "24.24.0";
/** By Debian's name of an architecture: Node's name of it, and the SHA-512 of npm's package with the Node binary. */
const platforms = {
  amd64: {
    cpu: "x64",
    nodeIntegrity:
      "xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P21Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==",
  },
  arm64: {
    cpu: "arm64",
    nodeIntegrity:
      "pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwdJ/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==",
  },
};
const architecture =
  process.argv[2] ?? Object.keys(platforms).find((name) => platforms[name].cpu === process.arch);
const platform = platforms[architecture];
if (platform === undefined) {
  console.error(
    `there is no package for ${architecture ?? process.arch}; choose ${Object.keys(platforms).join(" or ")}`,
  );
  process.exit(1);
}
const { version, description } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

mkdirSync(program, { recursive: true });
copyProgram();
addCompletions();
addManual();
const file = buildPackage();
console.log(file);

function copyProgram() {
  for (const path of [
    "bin/skep.cjs",
    "bin/skepd.cjs",
    "bin/check-node.cjs",
    "bin/run-bundle.cjs",
    "dist/skep/skep.cjs",
    "dist/skep/skepd.cjs",
    "dist/skep/layer-thread-main.cjs",
    "dist/skep/console",
    "dist/skep/lib",
    "package.json",
  ]) {
    cpSync(join(root, path), join(program, path), { recursive: true });
  }
  copyNativeParts(platform.cpu, join(program, "dist/skep/native"));
  const node = join(
    fetchPackage(`node-linux-${platform.cpu}`, nodeVersion, platform.nodeIntegrity),
    "bin/node",
  );
  cpSync(node, join(program, "node"));
  chmodSync(join(program, "node"), 0o755);
  // V8's code cache is valid for one version of Node only, and cannot be created for another processor.
  if (platform.cpu === process.arch) {
    const run = (script, ...args) =>
      execFileSync(join(program, "node"), [join(root, "scripts", script), ...args], {
        stdio: ["ignore", "ignore", "inherit"],
      });
    run("bundle-cli.mjs", join(root, "dist"), join(program, "dist/skep/skep.cjs"), "--run");
    run("cache-daemon-code.mjs", join(program, "dist/skep/skepd.cjs"));
  }
  for (const name of ["skep", "skepd"])
    put(`usr/bin/${name}`, readFileSync(join(root, "packaging/debian", name)), 0o755);
  put("usr/lib/skep/docker", readFileSync(join(root, "packaging/debian/docker")), 0o755);
  put("usr/lib/systemd/system/skepd.service", readFileSync(join(root, "packaging/skepd.service")));
  put("usr/lib/skep/haproxy-is-used", readFileSync(join(root, "packaging/debian/haproxy-is-used")), 0o755);
  put("usr/lib/systemd/system/haproxy.service.d/skep.conf", readFileSync(join(root, "packaging/haproxy-unused.conf")));
  put("usr/share/doc/skep/copyright", readFileSync(join(root, "LICENSE")));
  put("usr/share/doc/skep/licences/node", readFileSync(join(node, "../../LICENSE")));
  const licences = [];
  for (const bundle of ["skep.cjs", "skepd.cjs", "console"]) {
    licences.push(readFileSync(join(root, `dist/skep/${bundle}.licences`), "utf8"));
    put(`usr/share/doc/skep/licences/${bundle}`, licences.at(-1));
  }
  put("usr/share/doc/skep/skep.cdx.json", billOfMaterials(version, nodeVersion, licences.join("\n")));
  mkdirSync(join(tree, "etc/skep"), { recursive: true });
}

function addCompletions() {
  const script = (shell) =>
    execFileSync(process.execPath, [join(root, "bin/skep.cjs"), "completion", shell]);
  put("usr/share/bash-completion/completions/skep", script("bash"));
  put("usr/share/zsh/vendor-completions/_skep", script("zsh"));
  put("usr/share/fish/vendor_completions.d/skep.fish", script("fish"));
}

function addManual() {
  const pages = join(tree, "usr/share/man");
  execFileSync(process.execPath, [join(root, "dist/scripts/manual/write-man-pages.js"), pages]);
  execFileSync("gzip", ["-9nr", pages]);
}

function buildPackage() {
  const kib = execFileSync("du", ["-sk", "--apparent-size", tree], { encoding: "utf8" }).split(
    "\t",
  )[0];
  const control = readFileSync(join(root, "packaging/debian/control"), "utf8")
    .replace("@VERSION@", version)
    .replace("@ARCHITECTURE@", architecture)
    .replace("@INSTALLED_SIZE@", kib)
    .replace("@DESCRIPTION@", description);
  put("DEBIAN/control", control);
  for (const name of ["postinst", "prerm", "postrm"])
    put(`DEBIAN/${name}`, readFileSync(join(root, "packaging/debian", name)), 0o755);
  const deb = join(root, `skep_${version}_${architecture}.deb`);
  // Zstandard takes seconds instead of the minutes of xz, and the package is 8 MB larger. Debian 12 and later can read
  // it.
  execFileSync(
    "dpkg-deb",
    ["--root-owner-group", "-Zzstd", "-z9", "--build", tree, `${tree}.deb`],
    { stdio: ["ignore", "ignore", "inherit"] },
  );
  renameSync(`${tree}.deb`, deb);
  rmSync(tree, { recursive: true });
  return deb;
}

function put(path, content, mode = 0o644) {
  const to = join(tree, path);
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, content, { mode });
}
