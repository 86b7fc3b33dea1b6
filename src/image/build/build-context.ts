import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { lstat, mkdir, readdir, readFile, readlink, realpath, rm } from "node:fs/promises";
import { basename, dirname, join, normalize } from "node:path";
import type { Readable } from "node:stream";
import { runCommand } from "../../base/command.ts";
import { Dockerignore } from "../../base/dockerignore.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import { withinTime } from "../../base/time-limit.ts";
import { buildTextBytesMax } from "../../model/images/build-request.ts";
import { decompress } from "../layers/decompress.ts";
import type { LayerThread } from "../layers/layer-thread.ts";

const searchTimeoutMs = 600_000;
const ignoreFile = ".dockerignore";
/** Ordinary rules take a millisecond, but the machine may be busy. */
const matchMaxMs = 500;

/** The files that a client has sent for a build, unpacked in a folder. */
export class BuildContext {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** Streams a tar archive into a new folder, with the checks and limits of a layer. Throws INVALID_ARGUMENT. */
  static async unpack(
    archive: Readable,
    folder: string,
    thread: LayerThread,
  ): Promise<BuildContext> {
    await mkdir(folder, { mode: 0o755 });
    await thread.unpack(decompress(archive), folder).catch((cause: unknown) => {
      archive.destroy();
      if (!isClusterError(cause)) throw cause;
      const message = cause.message.replaceAll("the layer", "the build context");
      throw new ClusterError("INVALID_ARGUMENT", message, { cause });
    });
    return new BuildContext(await realpath(folder));
  }

  /** The text of the Dockerfile; "" stands for its usual names. Throws INVALID_ARGUMENT. */
  async dockerfile(path: string): Promise<string> {
    const name = path || "Dockerfile";
    const text =
      (await this.#text(name)) ??
      (name === "Dockerfile" ? await this.#text("dockerfile") : undefined);
    if (text !== undefined) return text;
    throw new ClusterError("INVALID_ARGUMENT", `Cannot locate specified Dockerfile: ${name}`);
  }

  /**
   * Removes the Dockerfile and .dockerignore if that excludes them. A client of the classic builder sends these two in
   * any case, and has applied the rules to all others. Throws INVALID_ARGUMENT.
   */
  async dropIgnoredSettings(dockerfile: string): Promise<void> {
    const text = await this.#text(ignoreFile);
    if (text === undefined) return;
    const names = [ignoreFile, normalize(dockerfile || "Dockerfile")];
    const ignored = withinTime(matchMaxMs, () => {
      const rules = new Dockerignore(text.split("\n").filter(isReadable).join("\n"));
      return names.filter((name) => rules.ignores(name));
    });
    if (ignored === undefined) {
      const message = `${ignoreFile} takes too long to match; use fewer wildcards in a line`;
      throw new ClusterError("INVALID_ARGUMENT", message);
    }
    for (const name of ignored) {
      const parent = await this.#resolve(dirname(name));
      if (parent !== undefined) await rm(join(parent, basename(name)), { force: true });
    }
  }

  /** The text of a regular file; undefined when there is none. Throws INVALID_ARGUMENT above 1 MiB. */
  async #text(path: string): Promise<string | undefined> {
    const file = await this.#resolve(path);
    if (file === undefined) return undefined;
    const found = await lstat(file);
    if (!found.isFile()) return undefined;
    if (found.size <= buildTextBytesMax) return await readFile(file, "utf8");
    throw new ClusterError("INVALID_ARGUMENT", `${path} is larger than ${buildTextBytesMax} bytes`);
  }

  /** Whether any file or folder has the bit setuid or setgid. */
  async hasSetId(): Promise<boolean> {
    const args = [this.folder, "-mindepth", "1", "-perm", "/6000", "-print", "-quit"];
    return (await runCommand("find", args, { timeoutMs: searchTimeoutMs })).stdout !== "";
  }

  /** A digest of the names, modes and content of everything at and below these paths. */
  async digest(paths: readonly string[], salt: string): Promise<string> {
    const hash = createHash("sha256").update(salt);
    for (const path of paths) await this.#hash((await this.#resolve(path)) ?? this.folder, hash);
    return hash.digest("hex");
  }

  async #hash(path: string, hash: Hash): Promise<void> {
    const found = await lstat(path);
    hash.update(`\0${path.slice(this.folder.length)}\0${found.mode}\0`);
    if (found.isSymbolicLink()) hash.update(await readlink(path));
    if (found.isFile()) for await (const chunk of createReadStream(path)) hash.update(chunk);
    if (!found.isDirectory()) return;
    for (const name of (await readdir(path)).sort()) await this.#hash(join(path, name), hash);
  }

  // A path that leads out of the context, also through a symbolic link, counts as missing.
  async #resolve(path: string): Promise<string | undefined> {
    const real = await realpath(join(this.folder, path)).catch(() => "");
    return `${real}/`.startsWith(`${this.folder}/`) ? real : undefined;
  }
}

// The client has accepted the line, and its parser knows some rare forms more.
function isReadable(line: string): boolean {
  try {
    new Dockerignore(line);
    return true;
  } catch {
    return false;
  }
}
