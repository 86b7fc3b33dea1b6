import { closeSync, openSync } from "node:fs";
import { readdir, readFile, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, sleep } from "../../../../../base/clock.ts";
import { tryCommand } from "../../../../../base/command.ts";
import { ClusterError } from "../../../../../base/errors.ts";
import { readJsonRecord } from "../../../../../base/json-record.ts";
import { signalIfAlive } from "../../../../../base/signal-process.ts";
import { spawn } from "../../../../../base/spawn.ts";
import { duplicateProcessFd } from "../../../../../runtime/container/duplicate-fd.ts";
import {
  identifyProcess,
  isAlive,
  type ProcessIdentity,
} from "../../../../../runtime/container/process-identity.ts";
import { findProgram } from "../../../../../runtime/find-program.ts";
import { configFile } from "../plans/config.ts";
import { proxyUid, socketFolder } from "./folder.ts";
import { sendHaproxyCommand } from "./send-command.ts";
import { closeAll, inheritedSockets } from "./site-sockets.ts";

const masterSocket = `${socketFolder}/master.sock`;
/** Timeout for loading the configuration. A thousand certificates take several seconds. */
const loadMs = 60_000;
const pollMs = 20;
/** How long in-flight requests get to finish when the proxy terminates. */
const finishMs = 3_000;
/** HAProxy's output file is truncated when it exceeds this size. */
const outputBytesMax = 1024 * 1024;
const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
/** The arguments of setpriv(1). */
const unprivileged = [
  ...[`--reuid=${proxyUid}`, `--regid=${proxyUid}`, "--clear-groups"],
  ...["--no-new-privs", "--inh-caps=-all", "--bounding-set=-all"],
];

/** HAProxy's master process, which starts a new worker for each configuration. It outlives the daemon. */
export class Master {
  readonly #folder: string;
  readonly #clock: Clock;

  constructor(folder: string, clock: Clock) {
    this.#folder = folder;
    this.#clock = clock;
  }

  /**
   * Duplicates the master's inherited sockets, which the caller must close. Returns undefined unless the master is
   * running in the given network namespace.
   */
  async copySockets(namespacePath: string): Promise<number[] | undefined> {
    const master = await this.#findLiveMaster();
    if (!master || !(await isSameFile(`/proc/${master.pid}/ns/net`, namespacePath)))
      return undefined;
    const copies = await Promise.all(
      inheritedSockets.map(({ fd }) => duplicateProcessFd(master, fd)),
    );
    const fds = copies.filter((fd) => fd !== undefined);
    if (fds.length === inheritedSockets.length) return fds;
    closeAll(fds);
    return undefined;
  }

  /** Validates the configuration. Returns HAProxy's errors, or "" if it is valid. */
  async check(): Promise<string> {
    const args = [...unprivileged, await findProgram("haproxy"), "-c", "-f", configFile];
    // The check inherits no sockets, so SOCKET_KIND makes the `bind` lines name abstract sockets instead of fds.
    const options = { cwd: this.#folder, env: { ...env, SOCKET_KIND: "abns" }, timeoutMs: loadMs };
    const { exitCode, stderr } = await tryCommand("setpriv", args, options);
    return exitCode === 0 ? "" : alertsIn(stderr) || `exit code ${exitCode}`;
  }

  async start(namespacePath: string, sockets: readonly number[]): Promise<void> {
    const haproxy = [await findProgram("haproxy"), "-W", "-S", `unix@${masterSocket},mode,600`];
    const args = [`--net=${namespacePath}`, "setpriv", ...unprivileged, ...haproxy];
    const output = openSync(this.#path("output"), "a", 0o600);
    try {
      const child = spawn("nsenter", [...args, "-f", configFile], {
        cwd: this.#folder,
        detached: true,
        stdio: ["ignore", output, output, ...sockets],
        env: { ...env, SOCKET_KIND: "fd" },
      });
      child.unref();
      await new Promise((resolve, reject) => child.on("spawn", resolve).on("error", reject));
      await writeFile(
        this.#path("master"),
        JSON.stringify((await identifyProcess(child.pid ?? 0)) ?? {}),
      );
    } finally {
      closeSync(output);
    }
  }

  /** Makes HAProxy reload its configuration. */
  async reload(): Promise<void> {
    // Wait until the master responds, because it ignores the signal while a previous reload is in progress.
    const { master } = await this.answerOf(masterSocket, "show version;quit");
    process.kill(master.pid, "SIGUSR2");
  }

  /** Retries a command until the socket responds. Throws if the master exits or the wait times out. */
  async answerOf(socket: string, line: string) {
    const endMs = this.#clock.monotonic() + loadMs;
    for (;;) {
      const answer = await sendHaproxyCommand(this.#path(socket), line).catch(() => "");
      const master = await this.#findLiveMaster();
      if (master !== undefined && answer !== "") return { master, answer };
      if (master === undefined || this.#clock.monotonic() > endMs) {
        const output = await readFile(this.#path("output"), "utf8").catch(() => "");
        throw new ClusterError("INTERNAL", alertsIn(output) || "it has ended or does not answer");
      }
      await sleep(this.#clock, pollMs);
    }
  }

  async limitOutput(): Promise<void> {
    const { size } = await stat(this.#path("output"));
    if (size > outputBytesMax) await truncate(this.#path("output"));
  }

  /** Terminates all HAProxy processes, including workers whose master has died. */
  async terminate(): Promise<void> {
    const master = await this.#findLiveMaster();
    // SIGUSR1 is HAProxy's graceful stop.
    if (master !== undefined) signalIfAlive(master.pid, "SIGUSR1");
    await this.#waitWhile(async () => master !== undefined && (await isAlive(master)));
    await this.#waitWhile(async () => {
      const pids = await this.#processes();
      for (const pid of pids) signalIfAlive(pid, "SIGKILL");
      return pids.length > 0;
    });
  }

  async #waitWhile(condition: () => Promise<boolean>): Promise<void> {
    const endMs = this.#clock.monotonic() + finishMs;
    while ((await condition()) && this.#clock.monotonic() < endMs) await sleep(this.#clock, pollMs);
  }

  async #processes(): Promise<number[]> {
    const pids: number[] = [];
    for (const name of (await readdir("/proc")).filter((entry) => /^\d+$/.test(entry))) {
      const owner = await stat(`/proc/${name}`).catch(() => undefined);
      if (owner?.uid !== proxyUid) continue;
      if (await isSameFile(`/proc/${name}/cwd`, this.#folder)) pids.push(Number(name));
    }
    return pids;
  }

  async #findLiveMaster(): Promise<ProcessIdentity | undefined> {
    try {
      const master = await readJsonRecord<ProcessIdentity>(this.#path("master"));
      return master && (await isAlive(master)) ? master : undefined;
    } catch {
      return undefined; // The record is damaged.
    }
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }
}

async function isSameFile(a: string, b: string): Promise<boolean> {
  const [first, second] = await Promise.all(
    [a, b].map((path) => stat(path).catch(() => undefined)),
  );
  return first !== undefined && first.ino === second?.ino && first.dev === second.dev;
}

/** Extracts the error messages without their pids, so that the same failure always yields the same text. */
function alertsIn(output: string): string {
  const alerts = [...output.matchAll(/^(?:\[ALERT\][^:]*:|setpriv:|nsenter:) (.*)$/gm)];
  // Ignore "no server available": the backends for other nodes' proxies are down whenever they are unused.
  return alerts
    .flatMap(([, text = ""]) => (/no server available/.test(text) ? [] : text))
    .join("; ");
}
