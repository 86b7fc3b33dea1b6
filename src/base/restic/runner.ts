import { mkdir, readdir, rm, stat, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { anySignal } from "../async/any-signal.ts";
import { backoffMs } from "../async/backoff.ts";
import { setPatientTimer } from "../async/patient-timer.ts";
import { retry } from "../async/retry.ts";
import { type Clock, sleep } from "../clock.ts";
import type { Proxies } from "../http/choose-proxy.ts";
import { newId } from "../ids.ts";
import type { Random } from "../random.ts";
import { chargesForRequests, type ResticAccess } from "./access.ts";
import { explainExit, failedFor, resticError, retriesInVain } from "./failure.ts";
import { type Lock, lockExpiryMs, nextUnlock, parseLock } from "./locks.ts";
import { parseIds } from "./output.ts";
import { type Command, type Exit, runRestic } from "./process.ts";

export interface ResticOptions {
  /** For the cache and the names of locks. No two instances may have the same folder. */
  readonly folder: string;
  /** "restic" when absent. */
  readonly program?: string;
  /** How long the repository may take to answer. 30 s when absent. */
  readonly answerMs?: number;
}

export interface ResticDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly proxies?: Proxies | undefined;
}

export interface CallOptions {
  /** Ends restic. The call then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  /** How long to wait for a locked repository. By default, until the lock of a dead host has expired. */
  readonly lockWaitMs?: number;
  /** Called whenever the repository is found locked. */
  readonly onLocked?: () => void;
}

const lockPauses = { initialMs: 750, maxMs: 45_000 };
/** A command is ended when the repository has failed to answer so many times in a row. */
const failedProbesMax = 2;
/** For how long an answer of the repository spares the commands that follow from asking again. */
const confirmedForMs = 60_000;

/** Runs commands so that none hangs on a silent repository, and none leaves a lock for long. */
export class Runner {
  readonly #options: Required<ResticOptions>;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #proxies: Proxies | undefined;
  /** The locks of the last listing, by their ids. */
  readonly #seenLocks = new Map<string, ReturnType<typeof parseLock> & { seenAtMs: number }>();
  /** The lock names of running commands. Each also has a file in `locks/`, which outlasts a crash. */
  readonly #running = new Set<string>();
  #confirmed: { readonly access: ResticAccess; readonly untilMs: number } | undefined;

  constructor(options: ResticOptions, deps: ResticDeps) {
    this.#options = { program: "restic", answerMs: 30_000, ...options };
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.#proxies = deps.proxies;
  }

  /** Opens the repository and returns its id. Throws if it is not the one that `access` expects. */
  async identify(access: ResticAccess, signal: AbortSignal): Promise<string> {
    const config = await this.briefly(access, ["cat", "config", "--no-lock"], signal);
    const id = /"id":\s*"([\da-f]+)"/.exec(config)?.[1];
    if (id === undefined) throw resticError("unknown", access.location, "its config has no id");
    if (access.repositoryId === "" || access.repositoryId === id) return id;
    throw resticError("other-repository", access.location);
  }

  /** Like `identify`, before a command. Where requests cost money, commands that follow each other ask only once. */
  async confirm(access: ResticAccess, signal: AbortSignal): Promise<void> {
    const { access: known, untilMs = 0 } = this.#confirmed ?? {};
    if (this.#clock.monotonic() < untilMs && isDeepStrictEqual(known, access)) return;
    await this.identify(access, signal);
    if (chargesForRequests(access))
      this.#confirmed = { access, untilMs: this.#clock.monotonic() + confirmedForMs };
  }

  /** Runs a command that takes no lock and little time, and returns its output. */
  async briefly(
    access: ResticAccess,
    args: readonly string[],
    signal: AbortSignal,
    lockName = this.#newLockName(),
  ): Promise<string> {
    const late = new AbortController();
    const timer = setPatientTimer(this.#clock, this.#options.answerMs, 4, () => late.abort());
    let output = "";
    const onOutput = (chunk: Buffer): void => {
      output += chunk;
    };
    try {
      const exit = await this.#run(
        access,
        { args, onOutput, endsAt: (line) => retriesInVain(access.location, line) },
        lockName,
        anySignal(signal, late.signal),
      );
      signal.throwIfAborted();
      if (exit.code === 0) return output;
      throw explainExit(access.location, exit, late.signal.aborted ? "unreachable" : "unknown");
    } finally {
      timer.cancel();
      late.abort();
    }
  }

  /** Runs a command of any length while the repository answers. Exit code 3, an incomplete backup, is returned too. */
  async watched(
    access: ResticAccess,
    command: Command,
    signal: AbortSignal,
    lockName = this.#newLockName(),
  ): Promise<Exit> {
    const over = new AbortController();
    const stop = anySignal(signal, over.signal);
    const watch = this.#watch(access, stop).catch((error) => over.abort(error));
    try {
      const exit = await this.#run(access, command, lockName, stop);
      if (exit.code === 0 || exit.code === 3) return exit;
      stop.throwIfAborted();
      throw explainExit(access.location, exit);
    } finally {
      over.abort();
      await watch;
    }
  }

  /** Like `watched`, for a command that locks the repository. It is started again while another one has the lock. */
  async locking(access: ResticAccess, command: Command, call: CallOptions): Promise<Exit> {
    const untilMs = this.#clock.monotonic() + (call.lockWaitMs ?? lockExpiryMs + 5 * 60_000);
    const leftMs = () => untilMs - this.#clock.monotonic();
    await this.removeOwnLocks(access, call.signal);
    return await retry(() => this.#runWithLockRecord(access, command, call.signal), {
      when: (error, failures) => failedFor(error, "locked") && (failures === 1 || leftMs() > 0),
      onRetry: async () => {
        call.onLocked?.();
        const unlock = nextUnlock(await this.#locks(access, call.signal));
        if (unlock === "expired") await this.briefly(access, ["unlock"], call.signal);
        if (unlock === "all") await this.briefly(access, ["unlock", "--remove-all"], call.signal);
        await this.removeOwnLocks(access, call.signal);
      },
      // Two commands that lock at the same time both give up, so their pauses must differ.
      pauseMs: (failures) =>
        Math.min(backoffMs(lockPauses, failures, this.#random.float()), leftMs()),
      clock: this.#clock,
      signal: call.signal,
    });
  }

  /** Removes the locks that killed commands of this folder have left. Without any, restic is not started. */
  async removeOwnLocks(access: ResticAccess, signal: AbortSignal): Promise<void> {
    const folder = await this.#folder("locks");
    for (const name of await readdir(folder)) {
      if (this.#running.has(name)) continue;
      const file = await stat(join(folder, name)).catch(() => undefined);
      if (file === undefined) continue;
      if (nextUnlock(await this.#locks(access, signal)) === "unsafe") return;
      // Under the lock's hostname, restic checks whether its process exists, and does not wait for it to expire.
      await this.briefly(access, ["unlock"], signal, name);
      await rm(join(folder, name), { force: true });
    }
  }

  async #locks(access: ResticAccess, signal: AbortSignal): Promise<Lock[]> {
    const ids = parseIds(await this.briefly(access, ["list", "locks", "--no-lock"], signal));
    for (const id of this.#seenLocks.keys()) if (!ids.includes(id)) this.#seenLocks.delete(id);
    for (const id of ids.filter((lockId) => !this.#seenLocks.get(lockId)?.hostname)) {
      // Its command may have ended meanwhile.
      const json = await this.briefly(access, ["cat", "lock", id, "--no-lock"], signal).catch(
        () => "",
      );
      const seenAtMs = this.#seenLocks.get(id)?.seenAtMs ?? this.#clock.monotonic();
      this.#seenLocks.set(id, { ...parseLock(json), seenAtMs });
    }
    const names = await readdir(await this.#folder("locks"));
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
    const file = join(await this.#folder("locks"), name);
    this.#running.add(name);
    try {
      await writeFile(file, "", { flush: true });
      const exit = await this.watched(access, command, signal, name);
      await rm(file, { force: true });
      return exit;
    } catch (error) {
      if (failedFor(error, "locked", "password")) await rm(file, { force: true });
      throw error;
    } finally {
      this.#running.delete(name);
    }
  }

  // restic retries for up to 15 minutes, and waits for ever on a connection that stays silent.
  async #watch(access: ResticAccess, signal: AbortSignal): Promise<never> {
    let askedAtMs = this.#clock.monotonic();
    for (let failedProbes = 0; ; ) {
      const waitedMs = failedProbes > 0 ? this.#clock.monotonic() - askedAtMs : 0;
      await sleep(this.#clock, Math.max(0, this.#options.answerMs - waitedMs), signal);
      askedAtMs = this.#clock.monotonic();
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
    lockName: string,
    signal: AbortSignal,
  ): Promise<Exit> {
    await this.#folder("tmp");
    const { folder, program } = this.#options;
    return await runRestic(access, command, {
      folder,
      program,
      lockName,
      proxies: this.#proxies,
      clock: this.#clock,
      signal,
    });
  }

  async #folder(name: string): Promise<string> {
    const path = join(this.#options.folder, name);
    await mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  }

  #newLockName(): string {
    return `${hostname()
      .replaceAll(/[^\w.-]/g, "")
      .slice(0, 32)}-${newId(this.#random)}`;
  }
}
