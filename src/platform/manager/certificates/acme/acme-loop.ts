import { setMaxListeners } from "node:events";
import { backoffMs } from "../../../../base/async/backoff.ts";
import type { Timer } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Acme } from "../../../../gen/skep/Acme.ts";
import { type AcmeDeps, AcmeSession } from "./acme-session.ts";
import { type AcmeJob, mayStart, planJobs } from "./plan-jobs.ts";

/** One deploy may change many certificates, and one look at all of them is enough. */
const debounceMs = 100;
const retries = { initialMs: 1_000, maxMs: 60_000 };
/** The wall clock may jump, and timers do not follow it. */
const lookEveryMs = 600_000;

/** What belongs to one setting and account. */
interface Term {
  readonly identity: string;
  readonly ending: AbortController;
  /** The pause of each host whose last job has failed without leaving a time for the next in the store. */
  readonly pauses: Map<string, { readonly failures: number; readonly untilMs: number }>;
  session?: AcmeSession;
}

/** On the leader, starts the jobs of `planJobs` when they are due. While ACME is off, it has no timer. */
export class AcmeLoop {
  readonly #deps: AcmeDeps;
  readonly #running = new Map<string, AcmeJob & { readonly run: Promise<void> }>();
  #term: Term | undefined;
  #timer: { readonly timer: Timer; readonly atMs: number } | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(deps: AcmeDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#unsubscribe = this.#deps.store.subscribe((events) => {
      if (events.some(({ table }) => table === "cluster" || table === "certificate")) {
        this.#changed();
      }
    });
    this.#changed();
  }

  /** Resolves when no job will propose any more changes. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#term?.ending.abort();
    this.#term = undefined;
    this.#timer?.timer.cancel();
    await Promise.all([...this.#running.values()].map(({ run }) => run));
  }

  #changed(): void {
    const acme = this.#deps.store.view().cluster()?.acme;
    const identity = acme
      ? JSON.stringify([acme.spec, acme.binding, acme.thumbprint, acme.accountUrl])
      : "";
    if (identity !== (this.#term?.identity ?? "")) {
      this.#term?.ending.abort();
      const ending = new AbortController();
      setMaxListeners(0, ending.signal); // A check asks all addresses of a name at once.
      this.#term = acme ? { identity, ending, pauses: new Map() } : undefined;
    }
    this.#lookIn(debounceMs);
  }

  #lookIn(delayMs: number): void {
    const { clock } = this.#deps;
    const atMs = clock.monotonic() + delayMs;
    if (this.#term === undefined || (this.#timer !== undefined && this.#timer.atMs <= atMs)) return;
    this.#timer?.timer.cancel();
    this.#timer = { atMs, timer: clock.setTimer(delayMs, () => this.#look()) };
  }

  #look(): void {
    const { store, clock } = this.#deps;
    this.#timer = undefined;
    const [view, term, nowMs] = [store.view(), this.#term, clock.now()];
    const acme = view.cluster()?.acme;
    if (!acme || term === undefined) return;
    for (const host of term.pauses.keys()) {
      if (host !== "" && view.get("certificate", host) === undefined) term.pauses.delete(host);
    }
    const jobs = planJobs(acme, view.all("certificate"))
      .filter(({ host }) => !this.#running.has(host))
      .map((job) => ({ ...job, atMs: Math.max(job.atMs, term.pauses.get(job.host)?.untilMs ?? 0) }))
      .sort((a, b) => a.atMs - b.atMs);
    const next = jobs.find(({ atMs }) => atMs > nowMs);
    if (next !== undefined) this.#lookIn(Math.min(lookEveryMs, next.atMs - nowMs));
    for (const job of jobs) {
      if (job.atMs > nowMs) break;
      if (!mayStart(job, [...this.#running.values()])) continue;
      const run = this.#run(job, acme, term).finally(() => {
        this.#running.delete(job.host);
        this.#lookIn(debounceMs);
      });
      this.#running.set(job.host, { ...job, run });
    }
  }

  async #run(job: AcmeJob, { spec, ...account }: Acme, term: Term): Promise<void> {
    const { clock, log } = this.#deps;
    const { signal } = term.ending;
    if (spec === null) return;
    try {
      term.session ??= new AcmeSession({ ...account, spec }, this.#deps, signal);
      if ((await term.session.run(job)) === "recorded") return void term.pauses.delete(job.host);
    } catch (error) {
      if (signal.aborted) return;
      log.warn({ host: job.host, err: errorMessage(error) }, "a job for a certificate has failed");
    }
    const failures = (term.pauses.get(job.host)?.failures ?? 0) + 1;
    term.pauses.set(job.host, { failures, untilMs: clock.now() + backoffMs(retries, failures) });
  }
}
