import { closeSync } from "node:fs";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { sleep } from "../../base/clock.ts";
import { tryLock } from "../../base/kernel/linux.ts";
import { silentLogger } from "../../base/log.ts";
import { ControlConnection } from "../control/control-connection.ts";
import { heartbeatMs, type Replies, type Request, resolverFiles } from "../control/protocol.ts";
import { emptyState, type ProcessRef, planUpdate } from "../control/resolver-state.ts";
import { ControlServer } from "./control-server.ts";
import { DnsServer, type DnsServerDeps } from "./server.ts";
import { SnapshotFile } from "./snapshot-file.ts";

const sweepIntervalMs = 5_000;
const repairIntervalMs = 30_000;
/** How long the process lingers without sandboxes, so that back-to-back containers can reuse it. */
const lingerMs = 5_000;

export interface ResolverProcessDeps extends Omit<DnsServerDeps, "log"> {
  /** The resolver's folder, which is the working directory. */
  readonly folder: string;
  readonly build: string;
  readonly self: ProcessRef;
  /** The resolver to replace, if that is still the active one. */
  readonly predecessorPid: number;
  /** Tells the supervisor that the process is alive. */
  readonly heartbeat: () => void;
}

/** The life cycle of the resolver process. The active resolver is the one that has locked the folder. */
export class ResolverProcess {
  readonly #deps: ResolverProcessDeps;
  readonly #mutex = new KeyedMutex();
  readonly #control = new ControlServer((request) =>
    this.#mutex.run("", () => this.#handle(request)),
  );
  readonly #snapshot = new SnapshotFile(resolverFiles.snapshot);
  readonly #server: DnsServer;
  readonly #dueMs = { sweep: 0, repair: 0, exit: 0 };
  #build: string;
  #lock: number | undefined;
  #onDrained = () => {};

  constructor(deps: ResolverProcessDeps) {
    this.#deps = deps;
    this.#build = deps.build;
    this.#server = new DnsServer({ ...deps, log: this.#control.log });
  }

  /** Resolves when the process is no longer needed. */
  async run(): Promise<void> {
    const { folder, clock } = this.#deps;
    const drained = new Promise<void>((resolve) => {
      this.#onDrained = resolve;
    });
    this.#lock = tryLock(folder);
    await (this.#lock === undefined ? this.#takeOver() : this.#restore());
    this.#dueMs.exit = clock.monotonic() + lingerMs;
    this.#dueMs.repair = clock.monotonic() + repairIntervalMs;
    // Without the lock, the takeover has failed, and another resolver is active.
    if (this.#lock === undefined) this.#retire();
    else await this.#control.listen(resolverFiles.socket);
    await Promise.race([drained, this.#tickForEver()]);
  }

  /** Makes the current or next daemon replace this process, by reporting a build id that never matches. */
  requestReplacement(): void {
    this.#build = "";
    this.#control.disconnect();
  }

  async #restore(): Promise<void> {
    const saved = this.#snapshot.load();
    if (saved !== undefined) await this.#server.apply(saved);
  }

  // Both processes read the same sockets for a moment, so no query is lost.
  async #takeOver(): Promise<void> {
    const predecessor = new ControlConnection(resolverFiles.socket, silentLogger);
    const active = await predecessor.call({ type: "identify" });
    const handover =
      active?.pid === this.#deps.predecessorPid && (await predecessor.call({ type: "handOver" }));
    if (handover) {
      await this.#server.apply(handover.state, handover);
      await predecessor.call({ type: "retire" });
      this.#lock = tryLock(this.#deps.folder);
    }
    predecessor.close();
  }

  async #handle(request: Request): Promise<Replies[keyof Replies]> {
    const { self, clock } = this.#deps;
    const server = this.#server;
    if (this.#lock === undefined) return {}; // This resolver has retired.
    switch (request.type) {
      case "identify":
        return { pid: self.pid, build: this.#build };
      case "update":
        await server.apply(request.update);
        if (server.state.sandboxes.size > 0) this.#dueMs.exit = clock.monotonic() + lingerMs;
        return { failures: server.failures };
      case "handOver":
        return {
          process: self,
          state: planUpdate(emptyState, server.state),
          sockets: server.sockets,
        };
      case "retire":
        this.#retire();
        return {};
    }
  }

  // The heartbeat does not wait for a tick, because a busy kernel may delay nftables while queries are still answered.
  async #tickForEver(): Promise<never> {
    let isTicking = false;
    for (;;) {
      this.#deps.heartbeat();
      await sleep(this.#deps.clock, heartbeatMs);
      if (isTicking) continue;
      isTicking = true;
      void this.#mutex
        .run("", () => this.#tick())
        .catch((err: unknown) =>
          this.#control.log.warn({ err }, "the DNS resolver cannot check its sandboxes"),
        )
        .finally(() => {
          isTicking = false;
        });
    }
  }

  async #tick(): Promise<void> {
    const { clock } = this.#deps;
    if (this.#lock === undefined || this.#control.isHandingOver) return;
    if (this.#isDue("sweep", sweepIntervalMs)) await this.#server.sweep();
    if (this.#server.state.sandboxes.size > 0) this.#dueMs.exit = clock.monotonic() + lingerMs;
    const isUnused = clock.monotonic() >= this.#dueMs.exit;
    if (isUnused) {
      await this.#snapshot.remove();
      this.#retire();
      return;
    }
    this.#snapshot.save(this.#server.state);
    await this.#control.listen(resolverFiles.socket);
    if (this.#isDue("repair", repairIntervalMs)) await this.#server.repair();
  }

  #isDue(job: "sweep" | "repair", intervalMs: number): boolean {
    const nowMs = this.#deps.clock.monotonic();
    if (nowMs < this.#dueMs[job]) return false;
    this.#dueMs[job] = nowMs + intervalMs;
    return true;
  }

  #retire(): void {
    this.#control.close();
    if (this.#lock !== undefined) closeSync(this.#lock);
    this.#lock = undefined;
    void this.#server.drain().then(this.#onDrained);
  }
}
