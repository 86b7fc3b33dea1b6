import { existsSync } from "node:fs";
import { runCommand } from "../../../../base/command.ts";
import { defined } from "../../../../base/defined.ts";
import type { ProxyStatus } from "../../../../gen/skep/ProxyStatus.ts";
import type { HostProblem } from "../../../../network/firewall/describe-refusal.ts";
import { findProgram } from "../../../../runtime/find-program.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import { isWithdrawal } from "./plans/withdrawal.ts";
import type { ProxyDeps, RunningProxy } from "./proxy-deps.ts";
import type { ProxyLoop } from "./proxy-loop.ts";

const versionTimeoutMs = 5_000;

/** This node's proxy. The implementation is loaded lazily, so a node that never runs the proxy pays nothing for it. */
export class NodeProxy {
  readonly #deps: ProxyDeps;
  /** Whether a previous daemon run left a proxy behind. */
  readonly #isInherited: boolean;
  #loading: Promise<ProxyLoop> | undefined;
  #loop: ProxyLoop | undefined;
  #version: string | undefined;
  #session: AbortSignal | undefined;
  #receivedCount = 0;
  #applied: { readonly sequence: number; readonly set: AssignmentSet } | undefined;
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

  /** Reads the installed HAProxy's version, used for warnings when a cluster gets its first route. Never rejects. */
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
   * Applies the routes in `set` once `networksReady` has settled. Resolves when new requests go only to tasks that are
   * serving in this set. Never rejects: failures are reported in the status and retried. A set from the leader comes
   * with `session`, and the routes count as up to date until that signal aborts.
   */
  async follow(
    set: AssignmentSet,
    networksReady: Promise<void>,
    session?: AbortSignal,
  ): Promise<void> {
    const shouldRunProxy = set.proxy.size > 0;
    if (!set.isComplete || (!shouldRunProxy && !this.#isUsed)) return;
    this.#receivedCount += 1;
    const sequence = this.#receivedCount;
    // Apply endpoint removals without waiting for the networks, which are updated one container at a time. Clients hang
    // for as long as a dead host's tasks stay in rotation.
    if (this.#applied && this.#loop && isWithdrawal(this.#applied.set.endpoint, set.endpoint)) {
      this.#applied = { sequence, set };
      if (!this.#isStopped) void this.#loop.follow(set);
    }
    const [loop] = await Promise.all([this.#load(), networksReady.catch(() => {})]);
    if (this.#isStopped) return;
    // The networks of a later set may have been ready first.
    const isNewest = sequence > (this.#applied?.sequence ?? 0);
    if (isNewest) this.#applied = { sequence, set };
    await loop.follow(isNewest ? set : undefined);
    if (session?.aborted === false) this.#session = session;
  }

  /** Before any leader is reached, updates an inherited proxy from the assignments stored on disk. */
  async followStored(set: AssignmentSet): Promise<void> {
    if (!this.#isInherited) return;
    const loop = await this.#load();
    if (!this.#isStopped && this.#receivedCount === 0) await loop.followStored(set);
  }

  /** Called when the daemon stops. HAProxy keeps running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await (await this.#loading)?.stop();
  }

  /** Terminates HAProxy and removes its files, when the node leaves the cluster or the host shuts down. */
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
        void this.readVersion().then(() => {
          if (!this.#isStopped) this.#deps.onStatus();
        });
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
