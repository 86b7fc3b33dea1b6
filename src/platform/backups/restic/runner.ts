import { mkdir, readdir, rm, stat, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { backoffMs } from "../../../base/async/backoff.ts";
import { retry } from "../../../base/async/retry.ts";
import { setStarvationAwareTimer } from "../../../base/async/starvation-aware-timer.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import { newId } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import { chargesForRequests, type ResticAccess } from "./access.ts";
import { explainExit, failedFor, isRetryingPermanentError, resticError } from "./failure.ts";
import { chooseUnlockMode, type Lock, lockExpiryMs, parseLock } from "./locks.ts";
import { parseIds } from "./output.ts";
import { type Command, type Exit, type RunContext, runRestic } from "./process.ts";

export interface ResticOptions {
  /** Holds the cache and the lock records. Must not be shared between instances. */
  readonly folder: string;
  /** Instances with the same folder share their SSH connections. It is inside `folder` when absent. */
  readonly sshFolder?: string;
  /** "restic" when absent. */
  readonly program?: string;
  /** How long the repository may take to answer. 30 s when absent. */
  readonly responseTimeoutMs?: number;
}

export interface ResticDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly proxies?: Proxies | undefined;
}

export interface CallOptions {
  /** Aborting stops restic, and the call rejects with the abort reason. */
  readonly signal: AbortSignal;
  /** How long to wait for a locked repository. By default, until the lock of a dead host has expired. */
  readonly lockWaitMs?: number;
  /** Called whenever the repository is found locked. */
  readonly onLocked?: () => void;
}

const lockBackoff = { initialMs: 750, maxMs: 45_000 };
/** A command is stopped after this many consecutive failed probes of the repository. */
const failedProbesMax = 2;
/** How long a successful `confirm` is cached. */
const confirmedForMs = 60_000;
/** Long enough for the lock of a dead host to expire. */
const defaultLockWaitMs = lockExpiryMs + 5 * 60_000;
/** A timeout runs in this many parts. A suspension of this process uses up at most one of them. */
const timeoutSteps = 4;

/** Runs restic commands, guarding against unresponsive repositories and stale locks. */
export class Runner {
  readonly #options: Required<ResticOptions>;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #proxies: Proxies | undefined;
  /** The locks of the last listing, by their ids. */
  readonly #seenLocks = new Map<string, ReturnType<typeof parseLock> & { seenAtMs: number }>();
  /**
   * The lock names of running commands. A lock name is a unique fake hostname that restic writes into its lock. Each is
   * also recorded as a file in `locks/`, so that our own locks can be recognized after a crash.
   */
  readonly #running = new Set<string>();
  #confirmed: { readonly access: ResticAccess; readonly untilMs: number } | undefined;

  constructor(options: ResticOptions, deps: ResticDeps) {
    const sshFolder = join(options.folder, "ssh");
    this.#options = { program: "restic", responseTimeoutMs: 30_000, sshFolder, ...options };
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.#proxies = deps.proxies;
  }

  /** Opens the repository and returns its id. Throws if `access` names a different repository id. */
  async identify(access: ResticAccess, signal: AbortSignal): Promise<string> {
    const config = await this.runShort(access, ["cat", "config", "--no-lock"], signal);
    const id = /"id":\s*"([\da-f]+)"/.exec(config)?.[1];
    if (id === undefined) throw resticError("unknown", access.location, "its config has no id");
    if (access.repositoryId === "" || access.repositoryId === id) return id;
    throw resticError("other-repository", access.location);
  }

  /**
   * Verifies the repository before a command, like `identify`. The result is cached for backends that bill per request.
   */
  async confirm(access: ResticAccess, signal: AbortSignal): Promise<void> {
    const { access: known, untilMs = 0 } = this.#confirmed ?? {};
    if (this.#clock.monotonic() < untilMs && isDeepStrictEqual(known, access)) return;
    await this.identify(access, signal);
    if (chargesForRequests(access))
      this.#confirmed = { access, untilMs: this.#clock.monotonic() + confirmedForMs };
  }

  /** Runs a short, lock-free command with a timeout, and returns its output. */
  async runShort(
    access: ResticAccess,
    args: readonly string[],
    signal: AbortSignal,
    lockName = this.#newLockName(),
  ): Promise<string> {
    const timeout = new AbortController();
    const { responseTimeoutMs } = this.#options;
    const timer = setStarvationAwareTimer(this.#clock, responseTimeoutMs, timeoutSteps, () =>
      timeout.abort(),
    );
    let output = "";
    const onOutput = (chunk: Buffer): void => {
      output += chunk;
    };
    try {
      const exit = await this.#run(
        access,
        { args, onOutput, shouldStop: (line) => isRetryingPermanentError(access.location, line) },
        { lockName, lane: "short" },
        AbortSignal.any([signal, timeout.signal]),
      );
      signal.throwIfAborted();
      if (exit.code === 0) return output;
      throw explainExit(access.location, exit, timeout.signal.aborted ? "unreachable" : "unknown");
    } finally {
      timer.cancel();
      timeout.abort();
    }
  }

  /** Runs a long command, and stops it if the repository stops responding. */
  async runWithWatchdog(
    access: ResticAccess,
    command: Command,
    signal: AbortSignal,
    lockName = this.#newLockName(),
  ): Promise<Exit> {
    const finished = new AbortController();
    const stop = AbortSignal.any([signal, finished.signal]);
    const watch = this.#probeUntilUnresponsive(access, stop).catch((error) =>
      finished.abort(error),
    );
    try {
      const exit = await this.#run(access, command, { lockName, lane: "long" }, stop);
      if (exit.code === 0 || (exit.code === 3 && command.mayBeIncomplete)) return exit;
      stop.throwIfAborted();
      throw explainExit(access.location, exit);
    } finally {
      finished.abort();
      await watch;
    }
  }

  /** Like `runWithWatchdog`, for a command that locks the repository. Retries while another command holds the lock. */
  async runWithLock(access: ResticAccess, command: Command, call: CallOptions): Promise<Exit> {
    const untilMs = this.#clock.monotonic() + (call.lockWaitMs ?? defaultLockWaitMs);
    const leftMs = () => untilMs - this.#clock.monotonic();
    await this.removeOwnLocks(access, call.signal);
    return await retry(() => this.#runWithLockRecord(access, command, call.signal), {
      // Retry at least once, because `onRetry` may remove a stale lock.
      when: (error, failures) => failedFor(error, "locked") && (failures === 1 || leftMs() > 0),
      onRetry: async () => {
        call.onLocked?.();
        const unlock = chooseUnlockMode(await this.#listLocks(access, call.signal));
        if (unlock === "expired") await this.runShort(access, ["unlock"], call.signal);
        if (unlock === "all") await this.runShort(access, ["unlock", "--remove-all"], call.signal);
        await this.removeOwnLocks(access, call.signal);
      },
      // Two commands that lock simultaneously both fail, so the backoff needs jitter.
      delayMs: (failures) =>
        Math.min(backoffMs(lockBackoff, failures, this.#random.float()), leftMs()),
      clock: this.#clock,
      signal: call.signal,
    });
  }

  /** Removes locks left by this instance's killed commands. Does not start restic if there are none. */
  async removeOwnLocks(access: ResticAccess, signal: AbortSignal): Promise<void> {
    const folder = await this.#ensureFolder("locks");
    for (const name of await readdir(folder)) {
      if (this.#running.has(name)) continue;
      const file = await stat(join(folder, name)).catch(() => undefined);
      if (file === undefined) continue;
      // `restic unlock` also removes locks that look expired, which under clock skew may include a live one.
      if (chooseUnlockMode(await this.#listLocks(access, signal)) === "unsafe") return;
      // When run under the lock's hostname, restic sees that the owner is dead and removes the lock before it expires.
      await this.runShort(access, ["unlock"], signal, name);
      await rm(join(folder, name), { force: true });
    }
  }

  async #listLocks(access: ResticAccess, signal: AbortSignal): Promise<Lock[]> {
    const ids = parseIds(await this.runShort(access, ["list", "locks", "--no-lock"], signal));
    for (const id of this.#seenLocks.keys()) if (!ids.includes(id)) this.#seenLocks.delete(id);
    const unreadIds = ids.filter((id) => !this.#seenLocks.get(id)?.hostname);
    for (const id of unreadIds) {
      // The lock may have been released since it was listed.
      const json = await this.runShort(access, ["cat", "lock", id, "--no-lock"], signal).catch(
        () => "",
      );
      const seenAtMs = this.#seenLocks.get(id)?.seenAtMs ?? this.#clock.monotonic();
      this.#seenLocks.set(id, { ...parseLock(json), seenAtMs });
    }
    const names = await readdir(await this.#ensureFolder("locks"));
    return [...this.#seenLocks.values()].map(({ timeMs, hostname: name, seenAtMs }) => ({
      ageMs: this.#clock.now() - timeMs,
      watchedMs: this.#clock.monotonic() - seenAtMs,
      isOwn: names.includes(name) && !this.#running.has(name),
    }));
  }

  async #runWithLockRecord(
    access: ResticAccess,
    command: Command,
    signal: AbortSignal,
  ): Promise<Exit> {
    const name = this.#newLockName();
    const file = join(await this.#ensureFolder("locks"), name);
    this.#running.add(name);
    try {
      await writeFile(file, "", { flush: true });
      const exit = await this.runWithWatchdog(access, command, signal, name);
      await rm(file, { force: true });
      return exit;
    } catch (error) {
      // After these failures restic holds no lock. After others it may, so the record stays for `removeOwnLocks`.
      if (failedFor(error, "locked", "password")) await rm(file, { force: true });
      throw error;
    } finally {
      this.#running.delete(name);
    }
  }

  // Needed because restic retries for up to 15 minutes, and waits forever on a silent connection.
  async #probeUntilUnresponsive(access: ResticAccess, signal: AbortSignal): Promise<never> {
    let probedAtMs = this.#clock.monotonic();
    for (let failedProbes = 0; ;) {
      // The time that a failed probe took counts towards the delay before the next probe.
      const waitedMs = failedProbes > 0 ? this.#clock.monotonic() - probedAtMs : 0;
      await sleep(this.#clock, Math.max(0, this.#options.responseTimeoutMs - waitedMs), signal);
      probedAtMs = this.#clock.monotonic();
      try {
        await this.identify(access, signal);
        failedProbes = 0;
      } catch (error) {
        failedProbes += 1;
        if (failedProbes >= failedProbesMax) throw error;
      }
    }
  }

  async #run(
    access: ResticAccess,
    command: Command,
    { lockName, lane }: Pick<RunContext, "lockName" | "lane">,
    signal: AbortSignal,
  ): Promise<Exit> {
    await this.#ensureFolder("tmp");
    const { folder, sshFolder, program } = this.#options;
    await mkdir(sshFolder, { recursive: true, mode: 0o700 });
    return await runRestic(access, command, {
      folder,
      sshFolder,
      lane,
      program,
      lockName,
      proxies: this.#proxies,
      clock: this.#clock,
      signal,
    });
  }

  async #ensureFolder(name: string): Promise<string> {
    const path = join(this.#options.folder, name);
    await mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  }

  #newLockName(): string {
    const safeHostname = hostname().replaceAll(/[^\w.-]/g, "");
    // The whole name must fit the kernel's limit of 64 bytes for a hostname.
    return `${safeHostname.slice(0, 32)}-${newId(this.#random)}`;
  }
}
