import { existsSync } from "node:fs";
import { runCommand } from "../../../base/command.ts";
import { defined } from "../../../base/defined.ts";
import type { ProxyStatus } from "../../../gen/skep/ProxyStatus.ts";
import type { HostProblem } from "../../../network/firewall/describe-refusal.ts";
import { findProgram } from "../../../runtime/find-program.ts";
import type { AssignmentSet } from "../../../worker/agent/assignment-set.ts";
import { isWithdrawal } from "./plans/withdrawal.ts";
import type { ProxyDeps, RunningProxy } from "./proxy-deps.ts";
import type { ProxyLoop } from "./proxy-loop.ts";

const versionTimeoutMs = 5_000;

/** This node's proxy. On a node that has never had one, it loads nothing and starts no timer. */
export class NodeProxy {
  readonly #deps: ProxyDeps;
  /** Whether an earlier daemon has left one. */
  readonly #isInherited: boolean;
  #loading: Promise<ProxyLoop> | undefined;
  #loop: ProxyLoop | undefined;
  #version: string | undefined;
  #session: AbortSignal | undefined;
  #given = 0;
  #followed: { readonly number: number; readonly set: AssignmentSet } | undefined;
  #isStopped = false;

  constructor(deps: ProxyDeps) {
    this.#deps = deps;
    this.#isInherited = existsSync(deps.folder);
  }

  /** Undefined unless this node should run the proxy, and has tried to. */
  get status(): ProxyStatus | undefined {
    return this.#loop?.status;
  }

  /** The proxy's part of the node's description. */
  describe(): { proxy?: ProxyStatus; haproxyVersion?: string } {
    return defined({ proxy: this.status, haproxyVersion: this.#version });
  }

  /** Asks the host's HAProxy for its version, which the warnings about a swarm's first route need. Never rejects. */
  async readVersion(): Promise<void> {
    const { stdout } = await findProgram("haproxy")
      .then((program) => runCommand(program, ["-v"], { timeoutMs: versionTimeoutMs }))
      .catch(() => ({ stdout: "" }));
    this.#version = /version (\d+\.\d+)/.exec(stdout)?.[1];
  }

  get problems(): readonly HostProblem[] {
    return this.#loop?.problems ?? [];
  }

  get running(): RunningProxy | undefined {
    return this.#loop?.running;
  }

  /**
   * Serves the routes of `set` once `networksReady` has settled. Resolves when no new request goes to a task that does
   * not serve in this set. It never rejects: what fails is reported in the status, and tried again. A set from the
   * leader comes with `session`, and the routes count as up to date until that aborts.
   */
  async follow(
    set: AssignmentSet,
    networksReady: Promise<void>,
    session?: AbortSignal,
  ): Promise<void> {
    if (!set.isComplete || (set.proxy.size === 0 && !this.#isUsed)) return;
    this.#given += 1;
    const number = this.#given;
    // Visitors wait while a dead host's tasks are in rotation, and the networks change container by container.
    if (this.#followed && this.#loop && isWithdrawal(this.#followed.set.endpoint, set.endpoint)) {
      this.#followed = { number, set };
      if (!this.#isStopped) void this.#loop.follow(set);
    }
    const [loop] = await Promise.all([this.#load(), networksReady.catch(() => {})]);
    if (this.#isStopped) return;
    // The networks of a later set may have been ready first.
    const isNewest = number > (this.#followed?.number ?? 0);
    if (isNewest) this.#followed = { number, set };
    await loop.follow(isNewest ? set : undefined);
    if (session?.aborted === false) this.#session = session;
  }

  /** See `ProxyLoop.followStored`. */
  async followStored(set: AssignmentSet): Promise<void> {
    if (!this.#isInherited) return;
    const loop = await this.#load();
    if (!this.#isStopped && this.#given === 0) await loop.followStored(set);
  }

  /** For a daemon that stops. HAProxy runs on. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await (await this.#loading)?.stop();
  }

  /** Ends HAProxy and removes its files, because the node leaves its cluster or the machine shuts down. */
  async remove(): Promise<void> {
    this.#isStopped = true;
    if (this.#isUsed) await (await this.#load()).remove();
  }

  get #isUsed(): boolean {
    return this.#isInherited || this.#loading !== undefined;
  }

  #load(): Promise<ProxyLoop> {
    this.#loading ??= import("./proxy-loop.ts").then(({ ProxyLoop }) => {
      const reportVersion = () =>
        void this.readVersion().then(() => this.#isStopped || this.#deps.onStatus());
      const onStatus = () => {
        this.#deps.onStatus();
        // HAProxy may have been installed since the daemon's start.
        if (!this.#version) reportVersion();
      };
      const isCurrent = () => this.#session?.aborted === false;
      this.#loop = new ProxyLoop({ ...this.#deps, isCurrent, onStatus, onRenewed: reportVersion });
      return this.#loop;
    });
    return this.#loading;
  }
}
