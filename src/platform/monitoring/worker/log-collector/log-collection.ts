import { readFile } from "node:fs/promises";
import { parseCollector } from "../../../../api/syntax/log-collector.ts";
import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { removeDurably, writeFileAtomic } from "../../../../base/atomic-file.ts";
import { errnoCode, errorMessage } from "../../../../base/errors.ts";
import { parseJsonRecord } from "../../../../base/json-record.ts";
import type { LogCollector } from "../../../../gen/skep/LogCollector.ts";
import { Backlog, type BacklogDeps, type Progress } from "./backlog.ts";
import { CollectorSender } from "./collector-sender.ts";

export interface LogCollectionDeps extends BacklogDeps {
  readonly hostname: () => string;
  /** Called when `fault` has changed. */
  readonly onFault: () => void;
}

interface StoredState {
  readonly collector: LogCollector;
  readonly logs: readonly Progress[];
}

interface DesiredState {
  readonly collector: LogCollector;
  readonly backlog: Backlog;
}

/** Ships this node's logs to the collector. The setting is persisted, so shipping resumes even without a leader. */
export class LogCollection {
  readonly #path: string;
  readonly #deps: LogCollectionDeps;
  readonly #changes = new CoalescedRun(() => this.#reconcile());
  readonly #saves = new CoalescedRun(() => this.#save());
  #desired: DesiredState | undefined;
  #running: (DesiredState & { readonly sender: CollectorSender }) | undefined;
  #sourcesReady: Promise<unknown> | undefined;
  #savedJson = "";
  #fault = "";
  #isStopped = false;
  #hasWarned = false;

  /** `path` is the file that stores the collector's address and the position in each log. */
  constructor(path: string, deps: LogCollectionDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  /** Why delivery is stalled, or "". */
  get fault(): string {
    return this.#fault;
  }

  /** Loads the state saved by the previous daemon run. */
  async load(): Promise<void> {
    try {
      this.#savedJson = await readFile(this.#path, "utf8");
      const { collector, logs } = parseJsonRecord<StoredState>(this.#savedJson, this.#path);
      parseCollector(collector.address); // Throws if the stored address is invalid.
      this.#desired = { collector, backlog: new Backlog(logs, this.#deps) };
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return;
      const fields = { path: this.#path, err: errorMessage(error) };
      this.#deps.log.warn(
        fields,
        "cannot read which logs the collector has; it gets only new lines",
      );
    }
  }

  /** Resumes from the loaded state once `sourcesReady` resolves. */
  resume(sourcesReady: Promise<unknown>): void {
    this.#sourcesReady = sourcesReady;
    this.#requestChange();
  }

  /** Sets or clears the collector. A new collector receives the lines that the previous one did not confirm. */
  setCollector(collector: LogCollector | undefined): void {
    const before = this.#desired?.collector;
    const isUnchanged = collector?.address === before?.address && collector?.ca === before?.ca;
    if (this.#isStopped || isUnchanged) return;
    this.#desired = collector && {
      collector,
      backlog: this.#desired?.backlog ?? new Backlog(undefined, this.#deps),
    };
    void this.#saves.request();
    this.#requestChange();
  }

  /** Persists the current tasks, so that the log of a task that is about to be removed is still sent after a crash. */
  async remember(): Promise<void> {
    if (this.#isStopped || this.#desired === undefined) return;
    this.#desired.backlog.discover();
    await this.#saves.request();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#changes.request();
    await this.#saves.request();
  }

  #requestChange(): void {
    this.#changes.request().catch((error: unknown) => this.#setFault(errorMessage(error)));
  }

  async #reconcile(): Promise<void> {
    await this.#sourcesReady;
    const previous = this.#running;
    if (!this.#isStopped && previous?.collector === this.#desired?.collector) return;
    this.#running = undefined;
    await previous?.sender.stop({ sendsRest: this.#isStopped && this.#desired !== undefined });
    previous?.backlog.close();
    if (this.#isStopped) return;
    this.#setFault("");
    if (this.#desired === undefined) return;
    const { collector, backlog } = this.#desired;
    if (previous) backlog.unmute();
    const sender = new CollectorSender(collector, {
      backlog,
      hostname: this.#deps.hostname(),
      onFault: (fault) => this.#setFault(fault),
      onConfirmed: () => void this.#saves.request(),
      clock: this.#deps.clock,
    });
    this.#running = { collector, backlog, sender };
  }

  #setFault(fault: string): void {
    if (fault === this.#fault) return;
    this.#fault = fault;
    if (fault === "") this.#deps.log.info({}, "logs no longer wait for the collector");
    else this.#deps.log.warn({ err: fault }, "logs wait for the collector");
    this.#deps.onFault();
  }

  // Never rejects, because a host with a full disk must keep sending.
  async #save(): Promise<void> {
    const desired = this.#desired;
    const stored: StoredState | undefined = desired && {
      collector: desired.collector,
      logs: desired.backlog.progress(),
    };
    const text = stored ? JSON.stringify(stored) : "";
    if (text === this.#savedJson) return;
    try {
      await (stored ? writeFileAtomic(this.#path, text, 0o600) : removeDurably(this.#path));
      this.#savedJson = text;
      this.#hasWarned = false;
    } catch (error) {
      if (!this.#hasWarned)
        this.#deps.log.warn(
          { err: errorMessage(error) },
          "could not store which logs the collector has",
        );
      this.#hasWarned = true;
    }
  }
}
