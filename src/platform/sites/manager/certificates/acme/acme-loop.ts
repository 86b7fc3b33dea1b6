import { setMaxListeners } from "node:events";
import { backoffMs } from "../../../../../base/async/backoff.ts";
import type { Timer } from "../../../../../base/clock.ts";
import { ClockStepWatch } from "../../../../../base/clock-steps.ts";
import { errorMessage } from "../../../../../base/errors.ts";
import type { Acme } from "../../../../../gen/skep/Acme.ts";
import { type AcmeDeps, AcmeSession } from "./acme-session.ts";
import { type AcmeJob, mayStart, planJobs } from "./plan-jobs.ts";

/** A deploy may change many certificates. Debouncing handles them in a single pass. */
const debounceMs = 100;
const retries = { initialMs: 1_000, maxMs: 60_000 };

/** State that is discarded whenever the ACME settings or the account change. */
interface AccountState {
  readonly identity: string;
  readonly abortController: AbortController;
  /** In-memory backoff for hosts whose last job failed without storing a retry time. */
  readonly backoffs: Map<string, { readonly failures: number; readonly untilMs: number }>;
  session?: AcmeSession;
}

/** On the leader, starts the jobs of `planJobs` when they are due. While ACME is off, it has no timer. */
export class AcmeLoop {
  readonly #deps: AcmeDeps;
  readonly #steps: ClockStepWatch;
  readonly #running = new Map<string, AcmeJob & { readonly run: Promise<void> }>();
  #state: AccountState | undefined;
  #timer: { readonly timer: Timer; readonly atMs: number } | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(deps: AcmeDeps) {
    this.#deps = deps;
    this.#steps = new ClockStepWatch(deps.clock, () => {
      this.#state?.backoffs.clear();
      this.#scheduleIn(debounceMs);
    });
  }

  start(): void {
    this.#unsubscribe = this.#deps.store.subscribe((events) => {
      if (events.some(({ table }) => table === "cluster" || table === "certificate")) {
        this.#onStoreChange();
      }
    });
    this.#onStoreChange();
  }

  /** Resolves when no job will propose any more changes. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#state?.abortController.abort();
    this.#state = undefined;
    this.#steps.stop();
    this.#timer?.timer.cancel();
    await Promise.all([...this.#running.values()].map(({ run }) => run));
  }

  #onStoreChange(): void {
    const acme = this.#deps.store.view().cluster()?.acme;
    const identity = acme
      ? JSON.stringify([acme.spec, acme.binding, acme.thumbprint, acme.accountUrl])
      : "";
    if (identity !== (this.#state?.identity ?? "")) {
      this.#state?.abortController.abort();
      const abortController = new AbortController();
      setMaxListeners(0, abortController.signal); // A name check probes all of a name's addresses concurrently.
      this.#state = acme ? { identity, abortController, backoffs: new Map() } : undefined;
    }
    if (acme) this.#steps.start();
    else this.#steps.stop();
    this.#scheduleIn(debounceMs);
  }

  #scheduleIn(delayMs: number): void {
    const { clock } = this.#deps;
    const atMs = clock.monotonic() + delayMs;
    if (this.#state === undefined) return;
    const firesSooner = this.#timer !== undefined && this.#timer.atMs <= atMs;
    if (firesSooner) return;
    this.#timer?.timer.cancel();
    this.#timer = { atMs, timer: clock.setTimer(delayMs, () => this.#startDueJobs()) };
  }

  #startDueJobs(): void {
    const { store } = this.#deps;
    this.#timer = undefined;
    const [view, state, nowMs] = [store.view(), this.#state, this.#steps.now()];
    const acme = view.cluster()?.acme;
    if (!acme || state === undefined) return;
    for (const host of state.backoffs.keys()) {
      if (host === "") continue; // The job that registers the account has no host.
      if (view.get("certificate", host) === undefined) state.backoffs.delete(host);
    }
    const jobs = planJobs(acme, view.all("certificate"), nowMs)
      .filter(({ host }) => !this.#running.has(host))
      .map((job) => ({
        ...job,
        atMs: Math.max(job.atMs, state.backoffs.get(job.host)?.untilMs ?? 0),
      }))
      .sort((a, b) => a.atMs - b.atMs);
    const next = jobs.find(({ atMs }) => atMs > nowMs);
    if (next !== undefined) this.#scheduleIn(next.atMs - nowMs);
    for (const job of jobs) {
      if (job.atMs > nowMs) break;
      if (!mayStart(job, [...this.#running.values()])) continue;
      const run = this.#run(job, acme, state).finally(() => {
        this.#running.delete(job.host);
        this.#scheduleIn(debounceMs);
      });
      this.#running.set(job.host, { ...job, run });
    }
  }

  async #run(job: AcmeJob, { spec, ...account }: Acme, state: AccountState): Promise<void> {
    const { clock, log } = this.#deps;
    const { signal } = state.abortController;
    if (spec === null) return;
    try {
      state.session ??= new AcmeSession({ ...account, spec }, this.#deps, signal);
      const isOutcomeStored = (await state.session.run(job)) === "recorded";
      if (isOutcomeStored) {
        state.backoffs.delete(job.host);
        return;
      }
    } catch (error) {
      if (signal.aborted) return;
      log.warn({ host: job.host, err: errorMessage(error) }, "a job for a certificate has failed");
    }
    const failures = (state.backoffs.get(job.host)?.failures ?? 0) + 1;
    state.backoffs.set(job.host, { failures, untilMs: clock.now() + backoffMs(retries, failures) });
  }
}
