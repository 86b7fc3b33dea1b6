import { closeSync, openSync, readdirSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import koffi from "koffi";
import { ClusterError } from "../errors.ts";
import { errnoName } from "./linux.ts";

// Node starts child processes with fork(2), which copies the page tables and so blocks the event loop of a large
// process for some milliseconds. posix_spawn(3) of glibc shares the memory until exec, and takes a third of a
// millisecond.

const openCloseOnExec = 0o2000000;
const memfdCloseOnExec = 1;
const waitNoHang = 1;
const spawnSetSignalDefaults = 4;
const spawnSetSession = 0x80;
/** Large enough for posix_spawn_file_actions_t and posix_spawnattr_t, whose sizes depend on the C library. */
const opaqueBytes = 512;
const reapPollMaxMs = 1000;

const libc = koffi.load(null);
const posixSpawnp = libc.func(
  "int posix_spawnp(_Out_ int *pid, const char *file, void *actions, void *attributes, const char **argv, const char **envp)",
);
const actionsInit = libc.func("int posix_spawn_file_actions_init(void *actions)");
const actionsDup2 = libc.func(
  "int posix_spawn_file_actions_adddup2(void *actions, int from, int to)",
);
const actionsChdir = libc.func(
  "int posix_spawn_file_actions_addchdir_np(void *actions, const char *path)",
);
const actionsClose = libc.func("int posix_spawn_file_actions_addclose(void *actions, int fd)");
const actionsCloseFrom = loadCloseFrom();
const actionsDestroy = libc.func("int posix_spawn_file_actions_destroy(void *actions)");
const attributesInit = libc.func("int posix_spawnattr_init(void *attributes)");
const attributesFlags = libc.func("int posix_spawnattr_setflags(void *attributes, int16_t flags)");
const attributesDefaults = libc.func(
  "int posix_spawnattr_setsigdefault(void *attributes, const void *signals)",
);
const attributesDestroy = libc.func("int posix_spawnattr_destroy(void *attributes)");
const pipe2 = libc.func("int pipe2(_Out_ int *fds, int flags)");
const memfdCreate = libc.func("int memfd_create(const char *name, unsigned int flags)");
const waitpid = libc.func("int waitpid(int pid, _Out_ int *status, int options)");

/** A full signal set. Every signal is reset to its default, so the child does not inherit ignored signals. */
const allSignals = Buffer.alloc(128, 0xff);

export interface SpawnOptions {
  readonly input: string | Uint8Array;
  /** Defaults to this process's environment. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  readonly cwd?: string | undefined;
  /** Whether the child gets a session of its own, so that signals to our process group do not reach it. */
  readonly newSession?: boolean;
}

/** A running child process. */
export interface SpawnedChild {
  readonly pid: number;
  /** Ends when the child and its own child processes have closed it, as does `stderr`. */
  readonly stdout: Socket;
  readonly stderr: Socket;
  /**
   * Resolves with the exit code, which is 128 + N after signal N. Must be called once, after both outputs have ended.
   */
  reap(): Promise<number>;
}

/**
 * Starts a program, which is looked up in PATH. It runs in the current network namespace, and inherits no descriptors.
 * Throws INTERNAL with the name of the errno.
 */
export function posixSpawn(
  file: string,
  args: readonly string[],
  options: SpawnOptions,
): SpawnedChild {
  const input = createStdinFd(options.input);
  const stdout = makePipe();
  const stderr = makePipe();
  const actions = Buffer.alloc(opaqueBytes);
  const attributes = Buffer.alloc(opaqueBytes);
  actionsInit(actions);
  attributesInit(attributes);
  try {
    actionsDup2(actions, input, 0);
    actionsDup2(actions, stdout.writeFd, 1);
    actionsDup2(actions, stderr.writeFd, 2);
    actionsCloseFrom(actions, 3); // LevelDB opens its files without O_CLOEXEC.
    if (options.cwd !== undefined) actionsChdir(actions, options.cwd);
    const session = options.newSession === true ? spawnSetSession : 0;
    attributesFlags(attributes, spawnSetSignalDefaults | session);
    attributesDefaults(attributes, allSignals);
    const pid = [0];
    const argv = [file, ...args, null];
    const envp = [...environment(options.env ?? process.env), null];
    const errno: number = posixSpawnp(pid, file, actions, attributes, argv, envp);
    if (errno !== 0) throw new ClusterError("INTERNAL", `cannot run ${file}: ${errnoName(errno)}`);
    const child = pid[0] ?? 0;
    return {
      pid: child,
      stdout: readerOf(stdout.readFd),
      stderr: readerOf(stderr.readFd),
      reap: () => reap(child),
    };
  } catch (error) {
    closeSync(stdout.readFd);
    closeSync(stderr.readFd);
    throw error;
  } finally {
    actionsDestroy(actions);
    attributesDestroy(attributes);
    for (const fd of [input, stdout.writeFd, stderr.writeFd]) closeSync(fd);
  }
}

function loadCloseFrom(): (actions: Buffer, first: number) => void {
  try {
    return libc.func("int posix_spawn_file_actions_addclosefrom_np(void *actions, int from)");
  } catch {
    // Before glibc 2.34. This misses a file that another thread opens between the listing and the spawn.
    return (actions, first) => {
      for (const fd of readdirSync("/proc/self/fd").map(Number))
        if (fd >= first) actionsClose(actions, fd);
    };
  }
}

async function reap(pid: number): Promise<number> {
  for (let tries = 0; ; tries += 1) {
    const status = [0];
    const result: number = waitpid(pid, status, waitNoHang);
    if (result === pid) {
      const waitStatus = status[0] ?? 0;
      const signal = waitStatus & 0x7f; // WTERMSIG
      const exitCode = (waitStatus >> 8) & 0xff; // WEXITSTATUS
      return signal === 0 ? exitCode : 128 + signal;
    }
    if (result < 0) return 255; // it was reaped elsewhere
    // The child has closed its outputs, so it will exit soon unless it is stuck in the kernel.
    const delayMs = Math.min(reapPollMaxMs, 1 + Math.floor(tries / 20));
    await new Promise((resolve) => setTimeout(resolve, delayMs));
  }
}

function createStdinFd(input: string | Uint8Array): number {
  if (input.length === 0) return openSync("/dev/null", "r");
  const fd: number = memfdCreate("stdin", memfdCloseOnExec);
  if (fd < 0) throw new ClusterError("INTERNAL", "cannot create a file in memory");
  const bytes = typeof input === "string" ? Buffer.from(input) : input;
  for (let offset = 0; offset < bytes.length;) {
    offset += writeSync(fd, bytes, offset, bytes.length - offset, offset);
  }
  return fd;
}

function makePipe(): { readFd: number; writeFd: number } {
  const fds = [0, 0];
  if (pipe2(fds, openCloseOnExec) !== 0) {
    throw new ClusterError("INTERNAL", `cannot create a pipe: ${errnoName(koffi.errno())}`);
  }
  return { readFd: fds[0] ?? 0, writeFd: fds[1] ?? 0 };
}

function readerOf(fd: number): Socket {
  return new Socket({ fd, readable: true, writable: false });
}

function environment(env: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${value}`],
  );
}
