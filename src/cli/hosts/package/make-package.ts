import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { architectures } from "../../../base/architectures.ts";
import { must } from "../../../base/assert.ts";
import { buildCommit } from "../../../base/version.ts";
import { debArchive } from "./deb-archive.ts";
import { type Download, downloadFiles } from "./download.ts";

/** Debian names these as Go does. */
export const packagedArchitectures: readonly string[] = ["amd64", "arm64"];

/** dist/skep/package/downloads.json, by processor. */
type Downloads = Readonly<Record<string, { readonly node: Download; readonly koffi: Download }>>;

const program = "usr/lib/skep";
const kit = "dist/skep/package";

/** Makes the Debian package from the installation that runs: a checkout, the npm package or the Debian package. */
export async function makePackage(architecture: string): Promise<Buffer> {
  const root = installationRoot();
  const cpu = architectures.get(architecture)?.node ?? architecture;
  const data = new Map([
    ...filesIn(join(root, kit, "root"), ""),
    ...programFiles(root),
    ...(await processorFiles(root, cpu)),
    ["etc/skep/", Buffer.alloc(0)],
  ]);
  const kib = [...data.values()].reduce((sum, { length }) => sum + Math.ceil(length / 1024), 0);
  const control = new Map(filesIn(join(root, kit, "control"), ""));
  const fields = String(control.get("control"))
    .replace("@ARCHITECTURE@", architecture)
    .replace("@INSTALLED_SIZE@", String(kib));
  const time = new Date(buildCommit.time || Date.now());
  return await debArchive(control.set("control", Buffer.from(fields)), data, time);
}

// This code runs either in the bundle in dist/skep, or as a module in dist/src/cli/hosts/package.
function installationRoot(): string {
  const root = ["../..", "../../../../.."]
    .map((path) => join(import.meta.dirname, path))
    .find((path) => existsSync(join(path, kit)));
  if (root !== undefined) return root;
  throw new Error('the files of the package have not been built; run "npm run build"');
}

function programFiles(root: string): [string, Buffer][] {
  return [
    [`${program}/package.json`, readFileSync(join(root, "package.json"))],
    ...filesIn(join(root, "bin"), `${program}/bin/`).filter(([path]) => path.endsWith(".cjs")),
    ...filesIn(join(root, "dist/skep"), `${program}/dist/skep/`).filter(
      ([path]) => !/\.(code|licences)$/.test(path),
    ),
  ];
}

/** Node, and koffi's native code. They are downloaded unless this installation has them. */
async function processorFiles(root: string, cpu: string): Promise<[string, Buffer][]> {
  const downloads: Downloads = JSON.parse(readFileSync(join(root, kit, "downloads.json"), "utf8"));
  const wanted = must(downloads[cpu], `the downloads for ${cpu}`);
  const hasNode = cpu === process.arch && existsSync(join(root, "node.licence"));
  const node = hasNode ? undefined : await downloadFiles(wanted.node);
  const licence = node?.get("LICENSE") ?? readFileSync(join(root, "node.licence"));
  const files: [string, Buffer][] = [
    [`${program}/node`, node?.get("bin/node") ?? (await readFile(join(root, "node")))],
    // Small systems do not install /usr/share/doc, and the next package needs the text.
    [`${program}/node.licence`, licence],
    ["usr/share/doc/skep/licences/node", licence],
  ];
  const koffi = `dist/skep/native/koffi-${cpu}.node`;
  if (existsSync(join(root, koffi))) return files;
  const native = (await downloadFiles(wanted.koffi)).get(`linux_${cpu}/koffi.node`);
  return [...files, [`${program}/${koffi}`, must(native, "koffi's native code")]];
}

function filesIn(folder: string, prefix: string): [string, Buffer][] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(folder, path)).isFile())
    .sort()
    .map((path) => [`${prefix}${path}`, readFileSync(join(folder, path))]);
}
