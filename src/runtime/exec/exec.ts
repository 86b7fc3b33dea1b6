import type { ChildProcess } from "node:child_process";
import { closeSync, existsSync } from "node:fs";
import { readFile, realpath, unlink, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { PassThrough, type Readable, Writable } from "node:stream";
import { finished } from "node:stream/promises";
import { ReadStream } from "node:tty";
import { withDeadline } from "../../base/async/deadline.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { dropOomProtection } from "../../base/kernel/oom-protection.ts";
import { posixSpawn } from "../../base/kernel/posix-spawn.ts";
import { signalIfAlive } from "../../base/signal-process.ts";
import { spawn } from "../../base/spawn.ts";
import { signalNumber } from "../../model/containers/signal.ts";
import { ProbeCgroup } from "../cgroups/probe-cgroup.ts";
import type { Container } from "../container/container.ts";
import { type RuntimeDeps, resolveUser } from "../container/create-container.ts";
import type { ExecSpec } from "../container-spec.ts";
import { ociJson } from "../oci/limits.ts";
import type { OciProcess, OciSpec } from "../oci/oci-types.ts";
import { buildExecProcess } from "./exec-process.ts";
import { launchExitCode } from "./launch-exit-code.ts";
import { openPty, ptyInput, resizePty } from "./pty.ts";

/** How long runc has to reap a killed health check and exit. */
const runcExitMs = 2_000;

/** A command that runs in a container. With a terminal, `stdout` carries all output. */
export interface ExecSession {
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** The command's input. Writes are discarded when it has none. */
  readonly stdin: Writable;
  /** Resolves with the exit code, which is 126 or 127 when the command could not be run. */
  wait(): Promise<number>;
  /** Resolves with the pid in the host's namespace, or with 0 when the command has exited before it was known. */
  pid(): Promise<number>;
  resize(rows: number, columns: number): void;
  kill(signal: string): Promise<void>;
}

export interface AbortableExec extends ExecSession {
  /**
   * Kills the command. For a health check that is still running, that includes all processes that it has started. Those
   * of a finished check stay, as they would if they had closed its output.
   */
  abort(): Promise<void>;
}

/**
 * Runs a command in a running container with `runc exec`. Unset options default to those of the main process. `execId`
 * is used in temporary file names, so it must be unique.
 */
export async function execIn(
  { folders, spec }: Container,
  execId: string,
  exec: ExecSpec,
  deps: RuntimeDeps,
): Promise<AbortableExec> {
  const configPath = await realpath(folders.config);
  const [specPath, pidPath] = execFiles(configPath, execId);
  const config = JSON.parse(await readFile(configPath, "utf8")) as OciSpec;
  const user = exec.user === "" ? undefined : resolveUser(folders.rootfs, exec.user, []);
  const command = buildExecProcess(config.process, exec, user, deps.host);
  await writeFile(specPath, ociJson(await deps.apparmor.confineExec(command)), { mode: 0o600 });
  const cgroup = exec.isProbe
    ? await ProbeCgroup.create(deps.host.cgroupVersion, `${deps.cgroupParent}/${spec.id}`, execId)
    : undefined;
  const args = [
    // With a separate log, runc prints plain error messages to stderr.
    ...["--root", deps.layout.runcRoot, "--log", "/dev/null"],
    ...["exec", "--process", specPath, "--pid-file", pidPath],
    ...(cgroup?.runcArgs ?? []),
    spec.id,
  ];
  const streams = await spawnRunc(args, exec, deps).catch(async (error: unknown) => {
    await cgroup?.release();
    await unlink(specPath);
    throw error;
  });
  // runc resets the OOM score only if config.json specifies one.
  dropOomProtection(streams.pid);
  let exited = false;
  let isAborted = false;
  let lastPid = 0;
  const exitCode = streams.exitCode.then(async (code) => {
    // Keep the pid, so that callers can distinguish a command that exited with 127 from one that was not found.
    if (code === 127) lastPid = Number(await readFile(pidPath, "utf8").catch(() => ""));
    // runc exits with 255 and writes no pid file when it cannot run the command.
    return code === 255 && !existsSync(pidPath) ? streams.firstOutput().then(launchExitCode) : code;
  });
  const cleaned = Promise.allSettled([exitCode]).then(async () => {
    exited = true;
    if (!isAborted) await cgroup?.release();
    await Promise.all([specPath, pidPath].map((path) => unlink(path).catch(() => {})));
    return await exitCode;
  });
  cleaned.catch(() => {}); // Callers of `wait` get the error; there may be none.
  // Waits up to two seconds for runc to write the pid file.
  const pid = async () => {
    for (let tries = 0; tries < 100 && !exited; tries += 1) {
      const text = await readFile(pidPath, "utf8").catch(() => "");
      if (/^\d+$/.test(text)) return Number(text);
      await sleep(deps.clock, 20);
    }
    return lastPid;
  };
  const kill = async (signal: string) => {
    const target = await pid();
    if (target > 0 && !exited) process.kill(target, signalNumber(signal));
  };
  const abort = async () => {
    if (exited) return;
    if (cgroup === undefined) return await kill("SIGKILL");
    isAborted = true;
    await endProbe(cgroup, pidPath, deps.clock);
    // runc stays, and withholds the exit code, for as long as any process holds the command's output open.
    await withDeadline(deps.clock, runcExitMs, "runc", exitCode).catch(() => {
      if (!exited && streams.pid !== undefined) signalIfAlive(streams.pid, "SIGKILL");
    });
  };
  return {
    stdout: streams.stdout,
    stderr: streams.stderr,
    stdin: streams.stdin,
    wait: () => cleaned,
    pid,
    resize: streams.resize,
    kill,
    abort,
  };
}

/** Kills the health checks that an earlier daemon has left running in a container. */
export async function killLeftoverProbes(
  { folders, spec }: Container,
  { host, cgroupParent, clock }: RuntimeDeps,
): Promise<void> {
  for (const cgroup of await ProbeCgroup.list(host.cgroupVersion, `${cgroupParent}/${spec.id}`)) {
    const configPath = await realpath(folders.config).catch(() => folders.config);
    const [specPath, pidPath] = execFiles(configPath, cgroup.execId);
    await endProbe(cgroup, pidPath, clock);
    for (const path of [specPath, pidPath]) await unlink(path).catch(() => {});
  }
}

async function endProbe(cgroup: ProbeCgroup, pidPath: string, clock: Clock): Promise<void> {
  const pid = Number(await readFile(pidPath, "utf8").catch(() => ""));
  const hasFinished = pid > 0 && !cgroup.pids().includes(pid);
  await (hasFinished ? cgroup.release() : cgroup.kill(clock));
}

// The process spec may contain secret variables, so it is next to the real config.json, which is then on a tmpfs.
function execFiles(configPath: string, execId: string): [specPath: string, pidPath: string] {
  const stem = `${dirname(configPath)}/exec-${execId}`;
  return [`${stem}.json`, `${stem}.pid`];
}

interface ExecStreams extends Pick<ExecSession, "stdout" | "stderr" | "stdin" | "resize"> {
  /** `pid` and `exitCode` refer to the runc process. */
  readonly pid: number | undefined;
  readonly exitCode: Promise<number>;
  /**
   * Resolves with the beginning of the output once that has ended. It is runc's error message if the command could not
   * be run.
   */
  readonly firstOutput: () => Promise<string>;
}

type ChildStreams = ExecStreams & { readonly child: ChildProcess };

async function spawnRunc(args: string[], exec: ExecSpec, deps: RuntimeDeps): Promise<ExecStreams> {
  const { runcPath, clock } = deps;
  if (exec.tty) return spawnWithTerminal(runcPath, args, exec.consoleSize, clock);
  return exec.isProbe ? spawnProbe(runcPath, args) : spawnWithPipes(runcPath, args, exec.openStdin);
}

/** Spawns runc, or a wrapper around it, with pipes. `channel` optionally adds a Node IPC channel. */
export function spawnWithPipes(
  file: string,
  args: readonly string[],
  openStdin: boolean,
  channel: readonly "ipc"[] = [],
): ChildStreams {
  const child = spawn(file, args, {
    stdio: [openStdin ? "pipe" : "ignore", "pipe", "pipe", ...channel],
  });
  child.stdin?.on("error", () => {}); // The command may close its input early.
  // Piped immediately, because Node discards output that is not read by the time a child process exits.
  return {
    child,
    pid: child.pid,
    exitCode: exitCodeOf(child),
    stdout: child.stdout?.pipe(new PassThrough()) ?? emptyReadable(),
    stderr: child.stderr?.pipe(new PassThrough()) ?? emptyReadable(),
    stdin: child.stdin ?? sink(),
    resize: () => {},
    firstOutput: captureHead(child.stderr),
  };
}

// Health checks are frequent, so use posix_spawn: each fork(2) would block the daemon for 10 ms.
function spawnProbe(file: string, args: readonly string[]): ExecStreams {
  const { pid, stdout, stderr, reap } = posixSpawn(file, args, { input: "" });
  const closed = [stdout, stderr].map((output) => finished(output).catch(() => {}));
  return {
    pid,
    exitCode: Promise.all(closed).then(reap),
    stdout: stdout.pipe(new PassThrough()),
    stderr: stderr.pipe(new PassThrough()),
    stdin: sink(),
    resize: () => {},
    firstOutput: captureHead(stderr),
  };
}

function exitCodeOf(child: ChildProcess): Promise<number> {
  return new Promise((resolve, reject) => {
    child.on("error", (error) => {
      reject(new ClusterError("INTERNAL", `cannot run ${child.spawnfile}: ${error.message}`));
    });
    // 128 + N after signal N. Every signal other than SIGKILL (9) is reported as SIGTERM (15).
    child.on("exit", (code, signal) => resolve(code ?? 128 + (signal === "SIGKILL" ? 9 : 15)));
  });
}

/** Runs runc on a pseudo terminal. runc copies between that and the terminal of the command in the container. */
export function spawnWithTerminal(
  file: string,
  args: readonly string[],
  size: OciProcess["consoleSize"],
  clock: Clock,
  channel: readonly "ipc"[] = [],
): ChildStreams {
  const pty = openPty();
  // runc applies the size of its own terminal to the container's.
  if (size !== undefined) resizePty(pty.masterFd, size.height, size.width);
  const child = spawn(file, args, { stdio: [pty.slaveFd, pty.slaveFd, pty.slaveFd, ...channel] });
  closeSync(pty.slaveFd);
  const master = new ReadStream(pty.masterFd);
  const stdout = new PassThrough();
  // Reads fail with EIO once all processes have closed the terminal.
  master.on("error", () => stdout.end());
  master.on("end", () => stdout.end());
  master.pipe(stdout, { end: false });
  const firstOutput = captureHead(master);
  const stdin = ptyInput(pty.masterFd, () => master.destroyed, clock);
  return {
    child,
    pid: child.pid,
    exitCode: exitCodeOf(child),
    stdout,
    stderr: emptyReadable(),
    stdin,
    resize: (rows, columns) => {
      if (master.destroyed) return;
      resizePty(pty.masterFd, rows, columns);
      child.kill("SIGWINCH");
    },
    firstOutput,
  };
}

/** Records the first 4 KiB of a stream. The returned function resolves with them once the stream has closed. */
function captureHead(stream: Readable | null): () => Promise<string> {
  if (stream === null) return async () => "";
  let text = "";
  const take = (chunk: Buffer) => {
    text += chunk.toString();
    if (text.length > 4096) stream.off("data", take);
  };
  stream.on("data", take);
  const ended = new Promise<void>((resolve) => stream.once("close", resolve));
  return () => ended.then(() => text);
}

function emptyReadable(): Readable {
  return new PassThrough().end();
}

function sink(): Writable {
  return new Writable({ write: (_chunk, _encoding, done) => done() });
}
