import { sleep } from "../../../../base/clock.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { receiversOf } from "../../../../model/alert-receivers.ts";
import { durationMs } from "../../../../model/time.ts";
import { listProblems } from "../detection/find-problems.ts";
import { Heartbeat } from "./heartbeat.ts";
import {
  type AlertDeps,
  pollIntervalMsMax,
  type ReadProblems,
  ReceiverAlerts,
} from "./receiver-alerts.ts";
import { stackFactsOf } from "./route-problems.ts";

/** Runs the alerts of each receiver and the heartbeat. No timer runs unless a webhook is configured. */
export class Notifier {
  readonly #deps: AlertDeps;
  readonly #stopping = new AbortController();
  readonly #heartbeat: Heartbeat;
  /** Both are keyed by the receiver's name. A receiver that is slow to answer delays no other. */
  readonly #alerts = new Map<string, ReceiverAlerts>();
  readonly #reporting = new Map<string, Promise<void>>();
  #unsubscribe: () => void = () => {};
  #loop: Promise<void> | undefined;

  constructor(deps: AlertDeps) {
    this.#deps = deps;
    this.#heartbeat = new Heartbeat(deps);
  }

  start(): void {
    this.#unsubscribe = this.#deps.store.subscribe(() => this.#wake());
    this.#wake();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#unsubscribe();
    await this.#loop;
    await Promise.all(this.#reporting.values());
  }

  #receivers(): Webhook[] {
    return this.#stopping.signal.aborted ? [] : receiversOf(this.#deps.store.view().cluster());
  }

  #wake(): void {
    if (this.#loop === undefined && this.#receivers().length > 0) this.#loop = this.#run();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    do {
      // `after` is how long a problem must last before it is reported. Poll several times within that period.
      const intervals = this.#receivers().map(({ after }) => durationMs(after, 0) / 4);
      const intervalMs = Math.min(...intervals, pollIntervalMsMax);
      await sleep(clock, intervalMs, this.#stopping.signal).catch(() => {});
      this.#heartbeat
        .beatIfDue(this.#stopping.signal)
        .catch((err: unknown) => log.debug({ err }, "a heartbeat was left out"));
      this.#poll();
    } while (this.#receivers().length > 0);
    this.#loop = undefined;
  }

  #poll(): void {
    const { store, clock, log } = this.#deps;
    const names = this.#receivers()
      .filter(({ url, isUrlHeld }) => url && !isUrlHeld)
      .map(({ receiver = "" }) => receiver);
    for (const name of this.#alerts.keys()) if (!names.includes(name)) this.#alerts.delete(name);
    let problems: ReturnType<ReadProblems> | undefined;
    const readProblems = () => {
      problems ??= listProblems(store.view(), clock).then((all) => ({
        all,
        facts: stackFactsOf(store.view()),
      }));
      return problems;
    };
    for (const name of names.filter((each) => !this.#reporting.has(each))) {
      const report = this.#alerts
        .getOrInsertComputed(
          name,
          () => new ReceiverAlerts(name, this.#deps, this.#stopping.signal),
        )
        .report(readProblems)
        .catch((err: unknown) => log.error({ err }, "alerts could not be sent"))
        .finally(() => this.#reporting.delete(name));
      this.#reporting.set(name, report);
    }
  }
}
