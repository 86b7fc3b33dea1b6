import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type Clock, sleep } from "../clock.ts";
import type { Proxies } from "../http/choose-proxy.ts";
import { giveWayLine } from "../kernel/oom-protection.ts";
import { keyText, parseLocation, type ResticAccess } from "./access.ts";

/** One command of restic. */
export interface Command {
  readonly args: readonly string[];
  readonly cwd?: string | undefined;
  readonly input?: (() => AsyncIterable<Uint8Array>) | undefined;
  /** restic finds it in `newPasswordFile`. */
  readonly newPassword?: string;
  /** Receives the standard output. If it throws, restic is ended. If it returns a promise, restic waits for that. */
  readonly onOutput?: ((chunk: Buffer) => unknown) | undefined;
  /** Receives each line of the standard error. If it returns true, restic is ended. */
  readonly endsAt?: (line: string) => boolean;
}

/** Where and how a command runs. */
export interface RunContext {
  /** Holds restic's cache and temporary files, which are encrypted. */
  readonly folder: string;
  readonly program: string;
  /** The hostname that restic writes into its locks. */
  readonly lockName: string;
  /** The daemon's. Without them, those of the environment count. */
  readonly proxies?: Proxies | undefined;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** How restic has ended. */
export interface Exit {
  /** Null if it was killed. */
  readonly code: number | null;
  /** The start and the end of its standard error. */
  readonly errors: string;
}

export const newPasswordFile = "/dev/shm/new_password";

/** Half of this is kept from the start of the standard error, and half from its end. */
const errorsLengthMax = 16 * 1024;
/** How long restic may take to remove its lock after SIGINT, and to end after SIGKILL. */
const stopMs = 3_000;
const inherited = /^(PATH|SSL_CERT_(FILE|DIR)|(https?|no)_proxy)$/i;

// Secrets arrive through pipes. They lie in a tmpfs that only this restic sees, and that vanishes with it.
const privateFiles = ["password", "new_password", "key", "known_hosts", "ca"] as const;
const script = [
  "set -e; umask 077",
  giveWayLine,
  'echo "$0" > /proc/sys/kernel/hostname',
  "mount -n -t tmpfs -o mode=700 tmpfs /dev/shm",
  ...privateFiles.map((name, at) => `cat <&${at + 3} > /dev/shm/${name}; exec ${at + 3}<&-`),
  // restic often ends before it has passed on why ssh failed, so ssh writes to restic's standard error itself.
  `echo 'exec ssh "$@" 2>&9' > /dev/shm/ssh`,
  'exec "$@" 9>&2',
].join("\n");

/**
 * Runs restic, which the kernel kills if this process ends. An aborted signal ends it too, and the result tells how.
 * Throws what `input` and `onOutput` throw.
 */
export async function runRestic(
  access: ResticAccess,
  command: Command,
  { folder, program, lockName, proxies, clock, signal }: RunContext,
): Promise<Exit> {
  signal.throwIfAborted();
  const files = filesOf(access, command);
  // `restic unlock` sends SIGHUP to the process id in a lock, and removes the lock if there is no such process.
  // In a PID namespace it finds none, and cannot hit another program that has got the id meanwhile.
  const pids = command.args[0] === "unlock" ? ["--pid", "--kill-child"] : [];
  const child = spawn(
    "setpriv",
    [
      ...["--pdeathsig", "KILL", "unshare", ...pids, "--uts", "--mount", "--propagation", "slave"],
      ...["sh", "-c", script, lockName, program, ...optionsOf(access), ...command.args],
    ],
    {
      cwd: command.cwd ?? "/",
      env: { ...environmentOf(access, folder), ...proxyVariables(proxies) },
      stdio: ["pipe", "pipe", "pipe", ...privateFiles.map(() => "pipe" as const)],
      // Without a terminal, ssh can ask no questions.
      detached: true,
    },
  );
  await once(child, "spawn");
  for (const [at, name] of privateFiles.entries()) {
    const pipe = child.stdio[at + 3];
    if (pipe instanceof Writable) pipe.on("error", ignore).end(files[name]);
  }
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors += text;
    if (errors.length <= errorsLengthMax) return;
    errors = `${errors.slice(0, errorsLengthMax / 2)}${errors.slice(-errorsLengthMax / 2)}`;
  });
  let failure: { readonly error: unknown } | undefined;
  const ended = new AbortController();
  const code = await new Promise<number | null>((resolve) => {
    const stop = async (): Promise<void> => {
      // An ssh that waits for a silent server outlives restic, and keeps the standard error open.
      child.once("exit", resolve);
      for (const name of ["SIGINT", "SIGKILL"] as const) {
        child.kill(name);
        await sleep(clock, stopMs, ended.signal);
      }
      resolve(null); // It hangs in the kernel, as on a dead network file system.
    };
    const fail = (error: unknown): void => {
      failure ??= { error };
      stop().catch(ignore);
    };
    const onAbort = (): void => void stop().catch(ignore);
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort, { signal: ended.signal });
    watchLines(child.stderr, command, onAbort);
    child.on("close", resolve).on("error", fail);
    child.stdout.on("data", (chunk: Buffer) => {
      try {
        const taken = failure === undefined ? command.onOutput?.(chunk) : undefined;
        if (!(taken instanceof Promise)) return;
        child.stdout.pause();
        void taken.catch(fail).then(() => child.stdout.resume());
      } catch (error) {
        fail(error);
      }
    });
    // If the input fails, the pipe stays open: at its end restic would save what it has got as a snapshot.
    async function* input(): AsyncGenerator<Uint8Array> {
      try {
        yield* command.input?.() ?? [];
      } catch (error) {
        if (child.stdin.destroyed) return; // restic has ended, and says why
        fail(error);
        if (!ended.signal.aborted) await once(ended.signal, "abort");
      }
    }
    pipeline(input, child.stdin).catch(ignore);
  });
  ended.abort();
  if (failure !== undefined) throw failure.error;
  return { code, errors };
}

function filesOf(
  access: ResticAccess,
  command: Command,
): Record<(typeof privateFiles)[number], Uint8Array | string> {
  return {
    // restic reads the password itself, so it is the one that plain restic finds in the same file.
    password: access.password,
    new_password: command.newPassword ?? "",
    key: `${keyText(access.sftpKey, "the SFTP key")}\n`,
    known_hosts: access.sftpHostKeys.map((key) => `repository ${key}\n`).join(""),
    ca: keyText(access.s3Ca, "the root certificate"),
  };
}

function optionsOf(access: ResticAccess): string[] {
  const location = parseLocation(access.location);
  if (location.kind !== "sftp") return access.s3Ca.length > 0 ? ["--cacert=/dev/shm/ca"] : [];
  const settings = [
    ...["BatchMode=yes", "IdentitiesOnly=yes", "IdentityFile=/dev/shm/key", "LogLevel=ERROR"],
    ...["StrictHostKeyChecking=yes", "HostKeyAlias=repository", "CheckHostIP=no"],
    ...["UserKnownHostsFile=/dev/shm/known_hosts", "GlobalKnownHostsFile=/dev/null"],
    ...["ConnectTimeout=15", "ServerAliveInterval=15", "ServerAliveCountMax=4"],
    ...[`Port=${location.port}`, `User=${location.user}`],
  ].map((setting) => `-o${setting}`);
  const ssh = `sh /dev/shm/ssh -F /dev/null ${settings.join(" ")} ${location.host} -s sftp`;
  return [`--option=sftp.command=${ssh}`];
}

function environmentOf(access: ResticAccess, folder: string): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name))),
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

function watchLines(errors: Readable, { endsAt }: Command, end: () => void): void {
  if (endsAt === undefined) return;
  const lines = createInterface({ input: errors }).on("line", (line) => {
    if (!endsAt(line)) return;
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
