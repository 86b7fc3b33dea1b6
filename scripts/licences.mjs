// The licences of bundled packages require that their texts are distributed with the code.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const { packages } = JSON.parse(readFileSync(new URL("../package-lock.json", import.meta.url), "utf8"));

/** The start of the package URL of each part that does not come from npm. */
const otherOrigins = { node: "generic", leveldb: "github/google", snappy: "github/google" };

/** Writes the licence of each package in a bundle to `file`. `metafile` is esbuild's description of the bundle. */
export function writeLicences(metafile, file) {
  const folders = Object.keys(metafile.inputs).flatMap(
    (path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  );
  for (const folder of folders) checkDeclared(folder.slice(folder.indexOf("node_modules/")));
  const parts = [...new Set(folders)].sort().flatMap(partsOf);
  writeFileSync(file, parts.map(licenceOf).join("\n"));
}

/** The CycloneDX list of Node and of all parts in `licences`, which is the text of files from `writeLicences`. */
export function billOfMaterials(skepVersion, nodeVersion, licences) {
  const headings = new Map([...licences.matchAll(/^=== (\S+) (\S+) \((.*)\)$/gm)].map(([line, ...rest]) => [line, rest]));
  const components = [["node", nodeVersion, "MIT"], ...headings.values()].map(([name, version, expression]) => ({
    type: name === "node" ? "platform" : "library",
    name,
    version,
    purl: `pkg:${otherOrigins[name] ?? "npm"}/${name.replace("@", "%40")}@${version}`,
    licenses: [{ expression }],
  }));
  const metadata = { component: { type: "application", name: "skep", version: skepVersion } };
  return JSON.stringify({ bomFormat: "CycloneDX", specVersion: "1.5", version: 1, metadata, components }, null, 2);
}

// An audit of the production dependencies must see all that is shipped.
function checkDeclared(path) {
  if (packages[path]?.dev) throw new Error(`${path} is bundled, so move it to "dependencies" in package.json`);
}

function partsOf(folder) {
  const { name, version, license, licenses } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const own = { folder, name, version, license: license ?? licenses?.[0]?.type ?? "NOASSERTION" };
  return name === "classic-level" ? [own, ...compiledIntoLevel(join(folder, "deps"))] : [own];
}

function compiledIntoLevel(deps) {
  const level = readdirSync(join(deps, "leveldb")).find((entry) => /^leveldb-\d/.test(entry));
  const header = readFileSync(join(deps, "snappy/linux/snappy-stubs-public.h"), "utf8");
  const snappy = header.match(/(?<=#define SNAPPY_(MAJOR|MINOR|PATCHLEVEL) )\d+/g).join(".");
  const license = "BSD-3-Clause";
  return [
    { folder: join(deps, "leveldb", level), name: "leveldb", version: level.split("-")[1], license },
    { folder: join(deps, "snappy/snappy"), name: "snappy", version: snappy, license },
  ];
}

function licenceOf({ folder, name, version, license }) {
  const texts = readdirSync(folder)
    .filter((entry) => /^(licen[cs]e|notice|copying)/i.test(entry))
    .map((entry) => readFileSync(join(folder, entry), "utf8"));
  return [`=== ${name} ${version} (${license})\n`, ...texts].join("\n");
}
