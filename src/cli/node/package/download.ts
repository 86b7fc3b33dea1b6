import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import tar from "tar-stream";
import { writeFileAtomic } from "../../../base/atomic-file.ts";
import { ClusterError, errorMessage, unlessMissing } from "../../../base/errors.ts";
import type { Files } from "./deb-archive.ts";

/** A package of npm's registry. */
export interface Download {
  readonly name: string;
  readonly version: string;
  /** The archive's hash, as in a lock file: "sha512-BASE64". */
  readonly integrity: string;
}

const downloadMsMax = 900_000;
const archiveBytesMax = 512 * 1024 ** 2;
const fetchScript = `fetch(process.argv[1]).then(async (answer) => {
  if (!answer.ok) throw new Error("status " + answer.status);
  process.stdout.write(Buffer.from(await answer.arrayBuffer()));
}).catch((error) => {
  process.stderr.write(error.cause?.message || error.message);
  process.exitCode = 1;
});`;

/** The files of an npm package. Its archive is kept in the user's cache. Throws UNAVAILABLE. */
export async function downloadFiles(npmPackage: Download): Promise<Files> {
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const path = join(cache, "skep", archiveName(npmPackage));
  let archive: Buffer | undefined = await readFile(path).catch(() => undefined);
  if (archive === undefined || integrityOf(archive) !== npmPackage.integrity) {
    archive = await download(npmPackage);
    await mkdir(dirname(path), { recursive: true });
    await writeFileAtomic(path, archive);
  }
  const files = new Map<string, Buffer>();
  const entries = tar.extract();
  entries.end(await promisify(gunzip)(archive));
  for await (const entry of entries) {
    // Strip the archive's top folder, usually "package/".
    files.set(entry.header.name.replace(/^[^/]*\//, ""), await buffer(entry));
  }
  return files;
}

async function download(npmPackage: Download): Promise<Buffer> {
  try {
    const archive = (await downloadWithNpm(npmPackage)) ?? (await downloadWithFetch(npmPackage));
    if (integrityOf(archive) === npmPackage.integrity) return archive;
    throw new Error("the file has another hash than the expected one");
  } catch (cause) {
    throw new ClusterError(
      "UNAVAILABLE",
      `cannot download ${npmPackage.name} ${npmPackage.version} from npm's registry: ${errorMessage(cause).trim()}\nCheck this machine's connection, or run "make package" elsewhere and name its file with --package.`,
      { cause },
    );
  }
}

// Preferred, because npm honours the user's mirror, proxy and CA. Resolves with undefined if npm is not installed.
async function downloadWithNpm({ name, version }: Download): Promise<Buffer | undefined> {
  const cwd = await mkdtemp(join(tmpdir(), "skep-download-"));
  try {
    const words = ["pack", "--loglevel=error", `${name}@${version}`];
    await promisify(execFile)("npm", words, { cwd, timeout: downloadMsMax });
    const [file = ""] = await readdir(cwd);
    return await readFile(join(cwd, file));
  } catch (error) {
    return unlessMissing(error); // Undefined for ENOENT; rethrows other errors.
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

async function downloadWithFetch(npmPackage: Download): Promise<Buffer> {
  const registry = process.env["npm_config_registry"] || "https://registry.npmjs.org";
  const url = `${registry.replace(/\/$/, "")}/${npmPackage.name}/-/${archiveName(npmPackage)}`;
  // Fetch in a child process: Node reads NODE_EXTRA_CA_CERTS only at startup, and this process was started without it.
  const limits = { timeout: downloadMsMax, maxBuffer: archiveBytesMax };
  return await new Promise((resolve, reject) => {
    execFile(
      process.execPath,
      ["-e", fetchScript, "--", url],
      { ...limits, encoding: "buffer" },
      (error, archive, stderr) =>
        error
          ? reject(new Error(String(stderr) || "it is too slow or too large"))
          : resolve(archive),
    );
  });
}

function archiveName({ name, version }: Download): string {
  return `${posix.basename(name)}-${version}.tgz`;
}

function integrityOf(archive: Buffer): string {
  return `sha512-${createHash("sha512").update(archive).digest("base64")}`;
}
