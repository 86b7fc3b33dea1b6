import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { KeyedMutex } from "../../../base/async/keyed-mutex.ts";
import { tryCommand } from "../../../base/command.ts";
import { ClusterError } from "../../../base/errors.ts";
import { dropOomProtectionLine } from "../../../base/kernel/oom-protection.ts";
import type { OnBuildOutput } from "../../../model/images/build-request.ts";
import { diskBytes, removeFolder } from "../../folders.ts";
import { isAtLeast } from "../dockerfile/check-syntax.ts";
import { diskFullCause } from "./build-output.ts";
import { settingsEnv, writeSettings } from "./settings.ts";

/** The hostname that RUN instructions see. */
export const buildHostname = "skep-build";

const versionMin = "1.28";
/** Only the end of a longer output of `run` is kept. */
const outputLengthMax = 8 * 1024 * 1024;

// Buildah is the first process of its own PID and mount namespaces, and is killed with the daemon. However it ends,
// the kernel then ends the containers of its RUN instructions and releases their mounts.
const contained = [
  ...["--pdeathsig", "KILL", "unshare", "--pid", "--kill-child", "--mount-proc"],
  ...["--propagation", "slave", "--uts", "sh", "-c"],
  `exec 2>&1; echo ${buildHostname} > /proc/sys/kernel/hostname
  ${dropOomProtectionLine}
  [ -z "$0" ] || [ -x "$0" ] || { mount --bind "$0" "$0" && mount -o remount,bind,exec "$0"; } || exit
  exec buildah "$@"`,
];

export interface RunOptions {
  readonly cwd: string;
  /** A script that buildah must be able to run, although /run is usually mounted with noexec. */
  readonly script?: string;
  /** Kills buildah. */
  readonly signal: AbortSignal;
}

/** Runs the program buildah with a storage of its own, which is the build cache. */
export class Buildah {
  /** Everything that buildah keeps is below this folder. */
  readonly folder: string;
  /** The ids of the images that this process has added to the storage. */
  readonly #imported = new Set<string>();
  readonly #lock = new KeyedMutex();
  readonly #env: NodeJS.ProcessEnv;
  #isPrepared = false;
  /** Starting buildah to ask for its version would be a tenth of a small build. */
  #known: { readonly program: string; readonly version: string } | undefined;

  constructor(folder: string, env: NodeJS.ProcessEnv) {
    this.folder = folder;
    this.#env = settingsEnv(folder, env);
  }

  /** Creates the storage and its settings, unless they exist. */
  async prepare(): Promise<void> {
    await this.#lock.run("settings", async () => {
      if (!this.#isPrepared) await writeSettings(this.folder);
      this.#isPrepared = true;
    });
  }

  /** Calls `add` unless the storage has the image. Images are added one at a time, because they may share layers. */
  async importOnce(id: string, add: () => Promise<void>): Promise<void> {
    await this.#lock.run("import", async () => {
      if (!this.#imported.has(id)) await add();
      this.#imported.add(id);
    });
  }

  /** Has a folder for each layer of the storage. */
  get layersFolder(): string {
    return join(this.folder, "storage/overlay");
  }

  /** The disk space of the storage. */
  async sizeBytes(): Promise<number> {
    if (!existsSync(this.folder)) return 0;
    return (await diskBytes([this.folder])).get(this.folder) ?? 0;
  }

  /** The installed version, such as "1.28.2". Throws FAILED_PRECONDITION when there is none that is new enough. */
  async version(): Promise<string> {
    const program = await this.#programIdentity();
    if (this.#known?.program === program) return this.#known.version;
    const { stdout } = await tryCommand("env", ["buildah", "--version"], { env: this.#env });
    const version = /version (\d+\.\d+\.\d+)/.exec(stdout)?.[1];
    if (version !== undefined && isAtLeast(version, versionMin)) {
      this.#known = { program, version };
      return version;
    }
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `builds need buildah ${versionMin} or later, and this node has ${version ?? "none"}; install the buildah package`,
    );
  }

  /** Runs a command and returns its output. Throws INTERNAL with buildah's message when it fails. */
  async run(args: readonly string[], options: RunOptions): Promise<string> {
    let output = "";
    const exitCode = await this.stream(args, options, async (text) => {
      output = (output + text).slice(-outputLengthMax);
    });
    if (exitCode === 0) return output;
    throw new ClusterError("INTERNAL", `buildah ${args[0]} failed: ${output.trim().slice(-2000)}`, {
      cause: diskFullCause(output),
    });
  }

  /** Runs a command, passes on both of its outputs, and returns its exit code; null when it was killed. */
  async stream(
    args: readonly string[],
    { cwd, script = "", signal }: RunOptions,
    onOutput: OnBuildOutput,
  ): Promise<number | null> {
    signal.throwIfAborted();
    const child = spawn("setpriv", [...contained, script, "--log-level=error", ...args], {
      cwd,
      env: this.#env,
      signal,
      killSignal: "SIGKILL",
      stdio: ["ignore", "pipe", "ignore"],
    });
    let failure: Error | undefined;
    child.on("error", (error) => {
      failure = error;
    });
    const closed = new Promise<number | null>((resolve) => child.on("close", resolve));
    for await (const text of child.stdout.setEncoding("utf8")) await onOutput(text);
    const exitCode = await closed;
    if (failure !== undefined) throw failure;
    return exitCode;
  }

  /** Removes the containers and temporary files of commands that were killed. No command may be running. */
  async removeLeftovers(): Promise<void> {
    const temporary = join(this.folder, "tmp");
    for (const name of await readdir(temporary)) {
      // These folders hold the content of `RUN --mount=type=cache`.
      if (!name.startsWith("buildah-cache")) await removeFolder(join(temporary, name));
    }
    await this.run(["rm", "--all"], { cwd: this.folder, signal: AbortSignal.timeout(600_000) });
  }

  /** Removes the whole storage. No command may be running. */
  async clear(): Promise<void> {
    this.#imported.clear();
    this.#isPrepared = false;
    await removeFolder(this.folder);
  }

  /** A text that changes when buildah is installed, replaced or removed. */
  async #programIdentity(): Promise<string> {
    const folders = (this.#env["PATH"] ?? "/bin:/usr/bin").split(":");
    const files = await Promise.all(
      folders.map((folder) => stat(join(folder, "buildah")).catch(() => undefined)),
    );
    return files.map((file) => `${file?.ino} ${file?.ctimeMs}`).join();
  }
}
