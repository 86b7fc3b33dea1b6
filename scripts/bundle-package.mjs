// Creates dist/skep/package: all that a Debian package has besides the programs and Node. Each installation of Skep
// contains this folder, so each can make the package (docs/decisions/0026-packages.md).
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { readCommands } from "../dist/scripts/manual/commands.js";
import { manPages } from "../dist/scripts/manual/man-pages.js";
import { previousVersion } from "../dist/src/base/version.js";
import { billOfMaterials } from "./licences.mjs";
import { copyLevel, koffiPackage, processors } from "./native-parts.mjs";
import { nodePackage, nodeVersion } from "./shipped-node.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const folder = join(root, "dist/skep/package");
const { version, description } = JSON.parse(read("package.json"));

rmSync(folder, { recursive: true, force: true });
addDownloads();
addScripts();
addLicences();
await addManual();

function addDownloads() {
  const downloads = {};
  for (const cpu of processors) {
    downloads[cpu] = { node: nodePackage(cpu), koffi: koffiPackage(cpu) };
    copyLevel(cpu, join(root, "dist/skep/native"));
  }
  put("downloads.json", JSON.stringify(downloads, null, 2));
}

function addScripts() {
  const control = read("packaging/debian/control");
  put("control/control", control.replace("@VERSION@", version).replace("@DESCRIPTION@", description));
  const preinst = read("packaging/debian/preinst").replace("@VERSION@", version);
  put("control/preinst", preinst.replace("@PREVIOUS_VERSION@", previousVersion));
  for (const name of ["postinst", "prerm", "postrm"]) put(`control/${name}`, read(`packaging/debian/${name}`));
  for (const name of ["skep", "skepd"]) put(`root/usr/bin/${name}`, read(`packaging/debian/${name}`));
  for (const name of ["docker", "haproxy-is-used", "login-shell"]) put(`root/usr/lib/skep/${name}`, read(`packaging/debian/${name}`));
  put("root/usr/lib/systemd/system/skepd.service", read("packaging/skepd.service"));
  put("root/usr/lib/systemd/system/haproxy.service.d/skep.conf", read("packaging/haproxy-unused.conf"));
  const needrestart = "/etc/needrestart/conf.d/skep.conf";
  put(`root${needrestart}`, read("packaging/needrestart.conf"));
  put("control/conffiles", `${needrestart}\n`);
  for (const name of ["cache-cli-code.mjs", "cache-daemon-code.mjs"]) put(name, read(`scripts/${name}`));
}

function addLicences() {
  const docs = "root/usr/share/doc/skep";
  const bundles = ["skep.cjs", "skepd.cjs", "console"];
  const licences = bundles.map((bundle) => read(`dist/skep/${bundle}.licences`));
  put(`${docs}/copyright`, read("LICENSE"));
  for (const [at, bundle] of bundles.entries()) put(`${docs}/licences/${bundle}`, licences[at]);
  put(`${docs}/skep.cdx.json`, billOfMaterials(version, nodeVersion, licences.join("\n")));
}

async function addManual() {
  const script = (shell) => execFileSync(process.execPath, [join(root, "bin/skep.cjs"), "completion", shell]);
  put("root/usr/share/bash-completion/completions/skep", script("bash"));
  put("root/usr/share/zsh/vendor-completions/_skep", script("zsh"));
  put("root/usr/share/fish/vendor_completions.d/skep.fish", script("fish"));
  for (const [path, text] of manPages(await readCommands())) {
    put(`root/usr/share/man/${path}.gz`, gzipSync(text, { level: 9 }));
  }
}

function read(path) {
  return readFileSync(join(root, path), "utf8");
}

function put(path, content) {
  const to = join(folder, path);
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, content);
}
