import { readFile } from "node:fs/promises";
import { parseCollector } from "../../../api/syntax/log-collector.ts";
import { CoalescedRun } from "../../../base/async/coalesced-run.ts";
import { removeDurably, writeFileAtomic } from "../../../base/atomic-file.ts";
import { errnoCode, errorMessage } from "../../../base/errors.ts";
import { parseJsonRecord } from "../../../base/json-record.ts";
import type { LogCollector } from "../../../gen/skep/LogCollector.ts";
import { Backlog, type BacklogDeps, type Progress } from "./backlog.ts";
import { CollectorSender } from "./collector-sender.ts";

export interface LogCollectionDeps extends BacklogDeps {
  readonly hostname: () => string;
  /** Called when `fault` has changed. */
  readonly onFault: () => void;
}

interface Stored {
  readonly collector: LogCollector;
  readonly logs: readonly Progress[];
}

interface Wanted {
  readonly collector: LogCollector;
  readonly backlog: Backlog;
}

/** Sends this node's logs to the collector that the leader has named last, also after a restart without a leader. */
export class LogCollection {
  readonly #path: string;
  readonly #deps: LogCollectionDeps;
  readonly #changes = new CoalescedRun(() => this.#change());
  readonly #saves = new CoalescedRun(() => this.#save());
  #wanted: Wanted | undefined;
  #running: (Wanted & { readonly sender: CollectorSender }) | undefined;
  #complete: Promise<unknown> | undefined;
  #saved = "";
  #fault = "";
  #isStopped = false;
  #hasWarned = false;

  /** `path` is the file for the setting and the progress. */
  constructor(path: string, deps: LogCollectionDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  /** Why the logs wait, or "". */
  get fault(): string {
    return this.#fault;
  }

  /** Reads where the previous daemon has stopped. */
  async load(): Promise<void> {
    try {
      this.#saved = await readFile(this.#path, "utf8");
      const { collector, logs } = parseJsonRecord<Stored>(this.#saved, this.#path);
      parseCollector(collector.address);
      this.#wanted = { collector, backlog: new Backlog(logs, this.#deps) };
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return;
      const fields = { path: this.#path, err: errorMessage(error) };
      this.#deps.log.warn(
        fields,
        "cannot read which logs the collector has; it gets only new lines",
      );
    }
  }

  /** Goes on from there, as soon as the sources are `complete`. */
  resume(complete: Promise<unknown>): void {
    this.#complete = complete;
    this.#requestChange();
  }

  /** Another collector gets what the former one has not confirmed. */
  follow(collector: LogCollector | undefined): void {
    const before = this.#wanted?.collector;
    if (this.#isStopped || (collector?.address === before?.address && collector?.ca === before?.ca))
      return;
    this.#wanted = collector && {
      collector,
      backlog: this.#wanted?.backlog ?? new Backlog(undefined, this.#deps),
    };
    void this.#saves.request();
    this.#requestChange();
  }

  /** Records the present tasks, so that the log of one that is removed next is still sent after a crash. */
  async remember(): Promise<void> {
    if (this.#isStopped || this.#wanted === undefined) return;
    this.#wanted.backlog.discover();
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

  async #change(): Promise<void> {
    await this.#complete;
    const former = this.#running;
    if (!this.#isStopped && former?.collector === this.#wanted?.collector) return;
    this.#running = undefined;
    await former?.sender.stop({ sendsRest: this.#isStopped && this.#wanted !== undefined });
    former?.backlog.close();
    if (this.#isStopped) return;
    this.#setFault("");
    if (this.#wanted === undefined) return;
    const { collector, backlog } = this.#wanted;
    if (former) backlog.unmute();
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

  // Never rejects: a host with a full disk must go on sending.
  async #save(): Promise<void> {
    const wanted = this.#wanted;
    const stored: Stored | undefined = wanted && {
      collector: wanted.collector,
      logs: wanted.backlog.progress(),
    };
    const text = stored ? JSON.stringify(stored) : "";
    if (text === this.#saved) return;
    try {
      await (stored ? writeFileAtomic(this.#path, text, 0o600) : removeDurably(this.#path));
      this.#saved = text;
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
