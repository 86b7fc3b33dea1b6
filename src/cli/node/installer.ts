import { createHash } from "node:crypto";
import { retry } from "../../base/async/retry.ts";
import { errorMessage } from "../../base/errors.ts";
import { pause } from "../../operations/pause.ts";
import type { Session } from "../session.ts";
import { retryUntilTimeout } from "./each-host.ts";
import { type DaemonState, readDaemon } from "./examine-hosts.ts";
import { aptLockHolder, lastLines } from "./failures.ts";
import type { RemoteHost } from "./remote-host.ts";

const folder = "/var/cache/skep-install";
const file = `${folder}/skep.deb`;
const lockRetryMs = 2_000;
const startMsMax = 180_000;
/** Suspends needrestart, which would restart the host's other services. */
const unattended = "export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1";

/** Installs the Skep package on hosts. Every step is idempotent. */
export class Installer {
  readonly #session: Session;
  readonly #aptTimeoutMs: number;

  constructor(session: Session, aptTimeoutMs: number) {
    this.#session = session;
    this.#aptTimeoutMs = aptTimeoutMs;
  }

  /** Waits until apt is free, and throws if it cannot install. */
  async check(host: RemoteHost): Promise<void> {
    await this.#apt(host, "apt-get check -q 2>&1");
  }

  /** Uploads the package and runs `apt-get update`. Does not affect anything that is running. */
  async stage(host: RemoteHost, bytes: Buffer): Promise<void> {
    this.#session.print(`${host.name}: copying the package (${Math.ceil(bytes.length / 1e6)} MB)`);
    const hash = createHash("sha256").update(bytes).digest("hex");
    const steps = [
      `umask 022; mkdir -p ${folder}; cd ${folder}`,
      `trap "rm -f part$$" EXIT; cat >part$$`,
      `echo "${hash}  part$$" | sha256sum --quiet -c -`,
      `mv part$$ ${file}`,
    ];
    await host.run(`set -e; ${steps.join("; ")}`, bytes);
    // Fail only if apt is locked. A broken source may be irrelevant, and otherwise the install will report it.
    await this.#apt(host, "! apt-get update -q 2>&1 | grep 'Could not get lock'");
  }

  /** Installs the staged package and `extraPackages`, then waits until the daemon reports the new version. */
  async install(
    host: RemoteHost,
    version: string,
    extraPackages: readonly string[] = [],
  ): Promise<DaemonState> {
    this.#session.print(`${host.name}: installing Skep ${version}`);
    const options =
      "-y -q --reinstall --no-remove --install-recommends -o Dpkg::Options::=--force-confold";
    // Capture the output in a variable, so that apt finishes even if the connection drops.
    await this.#apt(
      host,
      `${unattended}
      output=$(apt-get install ${options} ${file} ${extraPackages.join(" ")} 2>&1) || { printf '%s\\n' "$output"; exit 1; }
      rm -rf ${folder}`,
    );
    // A host policy may keep packages from starting or restarting their services. So start the daemon, and restart it
    // if the old version is still running.
    let daemon = await this.#start(host, "start");
    if (daemon.version !== version) daemon = await this.#start(host, "restart");
    if (daemon.version === version) return daemon;
    throw new Error(
      `its daemon still has version ${daemon.version}.\n"systemctl cat skepd" there shows which program it runs.`,
    );
  }

  /** Restarts the daemon, and waits until it answers. */
  restart(host: RemoteHost): Promise<DaemonState> {
    return this.#start(host, "restart");
  }

  async #start(host: RemoteHost, action: "start" | "restart"): Promise<DaemonState> {
    try {
      // Wait for the socket first, which is much cheaper for a small host than API requests.
      await host.run(`set -e
        systemctl ${action} skepd
        for second in $(seq 60); do [ -S ${host.socket} ] && break || sleep 1; done`);
      return await retryUntilTimeout(this.#session, startMsMax, () => readDaemon(host.client));
    } catch (cause) {
      const remedy = 'Run "journalctl -u skepd" there to see why.';
      throw new Error(`its daemon does not answer: ${errorMessage(cause)}\n${remedy}`, { cause });
    }
  }

  async #apt(host: RemoteHost, script: string): Promise<void> {
    const session = this.#session;
    const deadlineMs = session.now() + this.#aptTimeoutMs;
    let holder: string | undefined;
    const attempt = async (): Promise<void> => {
      holder = undefined; // A failure of ssh is not retried.
      const { exitCode, stdout, stderr } = await host.try(script);
      if (exitCode === 0) return;
      holder = aptLockHolder(stdout);
      throw new Error(
        holder === undefined
          ? `apt has failed:\n${lastLines(stdout + stderr)}\nRepair that on the host.`
          : `apt is locked by ${holder}.\nLet that process end, or wait longer with --apt-timeout.`,
      );
    };
    await retry(attempt, {
      when: () => holder !== undefined && session.now() < deadlineMs,
      async onRetry(_, failures) {
        if (failures === 1)
          session.print(`${host.name}: waiting for apt, which ${holder} has locked`);
        await pause(session.interrupted, lockRetryMs);
        session.interrupted.throwIfAborted();
      },
    });
  }
}
