import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { architectures } from "../../../base/architectures.ts";
import { must } from "../../../base/assert.ts";
import { buildCommit } from "../../../base/version.ts";
import { debArchive } from "./deb-archive.ts";
import { type Download, downloadFiles } from "./download.ts";

/** Debian architecture names, which match Go's for these two. */
export const packagedArchitectures: readonly string[] = ["amd64", "arm64"];

/** dist/skep/package/downloads.json, by processor. */
type Downloads = Readonly<Record<string, { readonly node: Download; readonly koffi: Download }>>;

const installFolder = "usr/lib/skep";
const templateFolder = "dist/skep/package";

/** Builds the Debian package from the running installation: a checkout, the npm package or the Debian package. */
export async function makePackage(architecture: string): Promise<Buffer> {
  const root = installationRoot();
  const cpu = architectures.get(architecture)?.node ?? architecture;
  const data = new Map([
    ...filesIn(join(root, templateFolder, "root"), ""),
    ...programFiles(root),
    ...(await nativeFiles(root, cpu)),
    ["etc/skep/", Buffer.alloc(0)],
  ]);
  const kib = [...data.values()].reduce((sum, { length }) => sum + Math.ceil(length / 1024), 0);
  const control = new Map(filesIn(join(root, templateFolder, "control"), ""));
  const fields = String(control.get("control"))
    .replace("@ARCHITECTURE@", architecture)
    .replace("@INSTALLED_SIZE@", String(kib));
  const time = new Date(buildCommit.time || Date.now());
  return await debArchive(control.set("control", Buffer.from(fields)), data, time);
}

// This code runs either in the bundle in dist/skep, or as a module in dist/src/cli/node/package.
function installationRoot(): string {
  const root = ["../..", "../../../../.."]
    .map((path) => join(import.meta.dirname, path))
    .find((path) => existsSync(join(path, templateFolder)));
  if (root !== undefined) return root;
  throw new Error('the files of the package have not been built; run "npm run build"');
}

function programFiles(root: string): [string, Buffer][] {
  return [
    [`${installFolder}/package.json`, readFileSync(join(root, "package.json"))],
    ...filesIn(join(root, "bin"), `${installFolder}/bin/`).filter(([path]) =>
      path.endsWith(".cjs"),
    ),
    // Leave out V8 code caches and per-bundle licence lists.
    ...filesIn(join(root, "dist/skep"), `${installFolder}/dist/skep/`).filter(
      ([path]) => !/\.(code|licences)$/.test(path),
    ),
  ];
}

/** The Node binary and koffi's (FFI) native module. Downloaded unless this installation has them. */
async function nativeFiles(root: string, cpu: string): Promise<[string, Buffer][]> {
  const downloads: Downloads = JSON.parse(
    readFileSync(join(root, templateFolder, "downloads.json"), "utf8"),
  );
  const cpuDownloads = must(downloads[cpu], `the downloads for ${cpu}`);
  // Only an installation from the Debian package has its own Node, next to node.licence.
  const hasNode = cpu === process.arch && existsSync(join(root, "node.licence"));
  const downloadedNode = hasNode ? undefined : await downloadFiles(cpuDownloads.node);
  const licence = downloadedNode?.get("LICENSE") ?? readFileSync(join(root, "node.licence"));
  const files: [string, Buffer][] = [
    [
      `${installFolder}/node`,
      downloadedNode?.get("bin/node") ?? (await readFile(join(root, "node"))),
    ],
    // Minimal systems skip /usr/share/doc, so keep a copy for building packages from that installation.
    [`${installFolder}/node.licence`, licence],
    ["usr/share/doc/skep/licences/node", licence],
  ];
  const koffi = `dist/skep/native/koffi-${cpu}.node`;
  if (existsSync(join(root, koffi))) return files;
  const native = (await downloadFiles(cpuDownloads.koffi)).get(`linux_${cpu}/koffi.node`);
  return [...files, [`${installFolder}/${koffi}`, must(native, "koffi's native code")]];
}

function filesIn(folder: string, prefix: string): [string, Buffer][] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(folder, path)).isFile())
    .sort()
    .map((path) => [`${prefix}${path}`, readFileSync(join(folder, path))]);
}
