import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type Clock, sleep } from "../../../base/clock.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import { bindWithoutSymlinks } from "../../../base/kernel/bind-without-symlinks.ts";
import { preferOomKillLine } from "../../../base/kernel/oom-protection.ts";
import { spawn } from "../../../base/spawn.ts";
import { keyText, type ResticAccess } from "./access.ts";
import { type Lane, type SshCommands, socketFolderLink, sshCommandsFor } from "./ssh.ts";

/** One command of restic. */
export interface Command {
  readonly args: readonly string[];
  readonly cwd?: string | undefined;
  /** Mounts a folder read-only for this process, without following its symlinks. `target` is relative to `cwd`. */
  readonly mount?: { readonly source: string; readonly target: string } | undefined;
  readonly input?: (() => AsyncIterable<Uint8Array>) | undefined;
  /** Whether exit code 3, which means that a part of the work was left undone, is for the caller to judge. */
  readonly mayBeIncomplete?: boolean;
  /** Made available to restic at `newPasswordFile`. */
  readonly newPassword?: string;
  /** Receives stdout. Throwing stops restic; returning a promise applies backpressure until it settles. */
  readonly onOutput?: ((chunk: Buffer) => unknown) | undefined;
  /** Receives each stderr line. Returning true stops restic. */
  readonly shouldStop?: (line: string) => boolean;
}

/** Where and how a command runs. */
export interface RunContext {
  /** Holds restic's cache and temporary files, which are encrypted. */
  readonly folder: string;
  /** Holds the sockets of the shared SSH connections. */
  readonly sshFolder: string;
  readonly lane: Lane;
  readonly program: string;
  /** The hostname that restic writes into its locks. */
  readonly lockName: string;
  /** The daemon's proxy settings. Defaults to the proxy environment variables. */
  readonly proxies?: Proxies | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The result of a restic run. */
export interface Exit {
  /** Null if it was killed. */
  readonly code: number | null;
  /** The start and the end of its standard error. */
  readonly errors: string;
}

export const newPasswordFile = "/dev/shm/new_password";

/** Half of this is kept from the start of the standard error, and half from its end. */
const errorsLengthMax = 16 * 1024;
/** The grace period after SIGINT, for restic to remove its lock, and again after SIGKILL. */
const stopMs = 3_000;
const inheritedEnvPattern = /^(PATH|SSL_CERT_(FILE|DIR)|(https?|no)_proxy)$/i;

// Secrets are passed over pipes (fd 3 and up) into a tmpfs that is private to this restic process and vanishes with it.
const privateFiles = ["password", "new_password", "key", "known_hosts", "ca"] as const;
/**
 * The shell wrapper around restic. $0 is the lock name, $1 and $2 are the mount, $3 is the folder of the SSH sockets, $4
 * is the script that connects, and the rest is the command line.
 */
const script = [
  "set -e; umask 077",
  preferOomKillLine,
  'echo "$0" > /proc/sys/kernel/hostname',
  "mount -n -t tmpfs -o mode=700 tmpfs /dev/shm",
  ...privateFiles.map(
    (name, index) => `cat <&${index + 3} > /dev/shm/${name}; exec ${index + 3}<&-`,
  ),
  // restic often exits before relaying ssh's error, so this wrapper has ssh write directly to restic's stderr (fd 9).
  `echo 'exec ssh "$@" 2>&9' > /dev/shm/ssh`,
  `ln -s "$3" ${socketFolderLink}`,
  `[ -z "$4" ] || sh -ec "$4" || { echo 'unable to start the sftp session' >&2; exit 1; }`,
  `if [ -n "$1" ]; then ${bindWithoutSymlinks('"$1"', '"$2"', "ro")}; fi`,
  "shift 4",
  'exec "$@" 9>&2',
].join("\n");

/**
 * Runs restic. The kernel kills it if this process dies. Aborting the signal stops restic, and the call still resolves
 * with its exit status. Rethrows errors from `input` and `onOutput`.
 */
export async function runRestic(
  access: ResticAccess,
  command: Command,
  { folder, sshFolder, lane, program, lockName, proxies, clock, signal }: RunContext,
): Promise<Exit> {
  signal.throwIfAborted();
  const files = privateFileContents(access, command);
  // `restic unlock` probes the PID in a lock with SIGHUP, and removes the lock if no such process exists. In a new PID
  // namespace the probe finds nothing, and cannot hit an unrelated process that has reused the PID.
  const pidNamespaceFlags = command.args[0] === "unlock" ? ["--pid", "--kill-child"] : [];
  const ssh = sshCommandsFor(access, lane);
  // A connection would end with a PID namespace, under the other commands that use it.
  const opensConnection = pidNamespaceFlags.length === 0 && command.args[0] !== "version";
  const connect = (opensConnection && ssh?.connect) || "";
  const child = spawn(
    "setpriv",
    [
      ...[
        "--pdeathsig",
        "KILL",
        "unshare",
        ...pidNamespaceFlags,
        "--uts",
        "--mount",
        "--propagation",
        "slave",
      ],
      ...["sh", "-c", script, lockName, command.mount?.source ?? "", command.mount?.target ?? ""],
      ...[sshFolder, connect, program, ...optionsOf(access, ssh), ...command.args],
    ],
    {
      cwd: command.cwd ?? "/",
      env: { ...environmentOf(access, folder), ...proxyVariables(proxies) },
      stdio: ["pipe", "pipe", "pipe", ...privateFiles.map(() => "pipe" as const)],
      // Without a controlling terminal, ssh cannot prompt.
      detached: true,
    },
  );
  await once(child, "spawn");
  for (const [index, name] of privateFiles.entries()) {
    const pipe = child.stdio[index + 3];
    if (pipe instanceof Writable) pipe.on("error", ignore).end(files[name]);
  }
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors += text;
    if (errors.length <= errorsLengthMax) return;
    errors = `${errors.slice(0, errorsLengthMax / 2)}${errors.slice(-errorsLengthMax / 2)}`;
  });
  let failure: { readonly error: unknown } | undefined;
  const exited = new AbortController();
  const code = await new Promise<number | null>((resolve) => {
    const stop = async (): Promise<void> => {
      // Do not wait for "close": an ssh stuck on an unresponsive server outlives restic and holds stderr open.
      child.once("exit", resolve);
      for (const name of ["SIGINT", "SIGKILL"] as const) {
        child.kill(name);
        await sleep(clock, stopMs, exited.signal);
      }
      resolve(null); // restic is stuck in the kernel, e.g. on a dead network file system.
    };
    const fail = (error: unknown): void => {
      failure ??= { error };
      stop().catch(ignore);
    };
    const requestStop = (): void => void stop().catch(ignore);
    if (signal.aborted) requestStop();
    signal.addEventListener("abort", requestStop, { signal: exited.signal });
    watchLines(child.stderr, command, requestStop);
    child.on("close", resolve).on("error", fail);
    child.stdout.on("data", (chunk: Buffer) => {
      try {
        const backpressure = failure === undefined ? command.onOutput?.(chunk) : undefined;
        if (!(backpressure instanceof Promise)) return;
        child.stdout.pause();
        void backpressure.catch(fail).then(() => child.stdout.resume());
      } catch (error) {
        fail(error);
      }
    });
    // If the input fails, keep stdin open until restic has exited. On EOF it would save the partial data as a snapshot.
    async function* input(): AsyncGenerator<Uint8Array> {
      try {
        yield* command.input?.() ?? [];
      } catch (error) {
        if (child.stdin.destroyed) return; // restic has exited, and reports its own error
        fail(error);
        if (!exited.signal.aborted) await once(exited.signal, "abort");
      }
    }
    pipeline(input, child.stdin).catch(ignore);
  });
  exited.abort();
  if (failure !== undefined) throw failure.error;
  return { code, errors };
}

function privateFileContents(
  access: ResticAccess,
  command: Command,
): Record<(typeof privateFiles)[number], Uint8Array | string> {
  return {
    // Passed verbatim, so that it is parsed exactly as when a user runs restic by hand with the same file.
    password: access.password,
    new_password: command.newPassword ?? "",
    key: `${keyText(access.sftpKey, "the SFTP key")}\n`,
    // "repository" is the HostKeyAlias that `ssh.ts` gives to ssh.
    known_hosts: access.sftpHostKeys.map((key) => `repository ${key}\n`).join(""),
    ca: keyText(access.s3Ca, "the root certificate"),
  };
}

function optionsOf(access: ResticAccess, ssh: SshCommands | undefined): string[] {
  if (ssh !== undefined) return [`--option=sftp.command=sh /dev/shm/ssh ${ssh.sessionArguments}`];
  return access.s3Ca.length > 0 ? ["--cacert=/dev/shm/ca"] : [];
}

function environmentOf(access: ResticAccess, folder: string): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(
      Object.entries(process.env).filter(([name]) => inheritedEnvPattern.test(name)),
    ),
    RESTIC_REPOSITORY: access.location,
    RESTIC_PASSWORD_FILE: "/dev/shm/password",
    RESTIC_KEY_HINT: access.keyId,
    RESTIC_CACHE_DIR: join(folder, "cache"),
    RESTIC_PROGRESS_FPS: "1",
    TMPDIR: join(folder, "tmp"),
    TZ: "UTC",
    AWS_ACCESS_KEY_ID: keyText(access.s3AccessKey, "the S3 access key"),
    AWS_SECRET_ACCESS_KEY: keyText(access.s3SecretKey, "the S3 secret key"),
    AWS_DEFAULT_REGION: access.s3Region,
  };
}

function watchLines(errors: Readable, { shouldStop }: Command, end: () => void): void {
  if (shouldStop === undefined) return;
  const lines = createInterface({ input: errors }).on("line", (line) => {
    if (!shouldStop(line)) return;
    lines.removeAllListeners("line");
    end();
  });
}

function proxyVariables(proxies: Proxies | undefined): NodeJS.ProcessEnv {
  if (proxies === undefined) return {};
  const { httpProxy, httpsProxy, noProxy } = proxies;
  return {
    HTTP_PROXY: httpProxy,
    HTTPS_PROXY: httpsProxy,
    NO_PROXY: noProxy,
    http_proxy: httpProxy,
    https_proxy: httpsProxy,
    no_proxy: noProxy,
  };
}

function ignore(): void {}
