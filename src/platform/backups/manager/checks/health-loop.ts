import { isDeepStrictEqual } from "node:util";
import { sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import { clockAheadMs } from "../../../../model/agreed-time.ts";
import { backgroundAccess } from "../repository/access.ts";
import { checkRepository } from "./check.ts";
import { nextCheck } from "./check-schedule.ts";
import { type HealthDeps, type HealthJob, repositoryStatusOf } from "./health-job.ts";
import { RepositoryScan } from "./scan.ts";
import { scanIntervalMs } from "./scan-schedule.ts";

export interface HealthLoopDeps extends HealthDeps {
  readonly nodeId: string;
  readonly isLeader: () => boolean;
}

/** Returns the work that is due, given the time since the previous run ended. */
type NextWork = (idleMs: number) => ((job: HealthJob) => Promise<void>) | undefined;

const tickMs = 500;

/** On the leader, periodically scans the backup repository's snapshots and checks its integrity. */
export class HealthLoop {
  readonly #deps: HealthLoopDeps;
  readonly #stop = new AbortController();
  readonly #done: Promise<unknown>;
  readonly #scan = new RepositoryScan();
  #lastScanTrigger = "";

  constructor(deps: HealthLoopDeps) {
    this.#deps = deps;
    this.#done = Promise.all([
      this.#repeat((idleMs) => this.#nextScan(idleMs)),
      this.#repeat((idleMs) => this.#nextCheck(idleMs)),
    ]);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  #nextScan(idleMs: number): ReturnType<NextWork> {
    const view = this.#deps.store.view();
    const { id, requests, status } = view.cluster()?.repository ?? {};
    // Scan immediately when a user sets or checks the repository.
    const trigger = `${id} ${requests} ${Boolean(status?.checkOrder)}`;
    if (trigger === this.#lastScanTrigger && idleMs < scanIntervalMs(view, this.#scan.hasFailed))
      return undefined;
    this.#lastScanTrigger = trigger;
    return (job) => this.#scan.run(job);
  }

  #nextCheck(idleMs: number): ReturnType<NextWork> {
    const plan = nextCheck(
      repositoryStatusOf(this.#deps.store.view()) ?? {},
      this.#nowMs(),
      idleMs,
    );
    return plan && ((job) => checkRepository(job, plan));
  }

  #nowMs(): number {
    const { clock, store, nodeId } = this.#deps;
    return clock.now() - clockAheadMs(store.view(), nodeId);
  }

  #access(): HealthJob["access"] | undefined {
    return this.#deps.isLeader() ? backgroundAccess(this.#deps.store.view()) : undefined;
  }

  async #repeat(next: NextWork): Promise<void> {
    const { clock, log } = this.#deps;
    let endedAtMs = Number.NEGATIVE_INFINITY;
    while (!this.#stop.signal.aborted) {
      try {
        await sleep(clock, tickMs, this.#stop.signal);
        const access = this.#access();
        const work = access && next(clock.monotonic() - endedAtMs);
        if (access === undefined || work === undefined) continue;
        await this.#whileLeader(access, work);
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "a scan or check of the repository was given up");
      }
      endedAtMs = clock.monotonic();
    }
  }

  async #whileLeader(
    access: HealthJob["access"],
    work: (job: HealthJob) => Promise<void>,
  ): Promise<void> {
    const cancel = new AbortController();
    const signal = AbortSignal.any([this.#stop.signal, cancel.signal]);
    const watch = async (): Promise<void> => {
      while (isDeepStrictEqual(this.#access(), access))
        await sleep(this.#deps.clock, tickMs, signal);
      cancel.abort();
    };
    watch().catch(() => {}); // Rejects when the work finishes.
    await work({ ...this.#deps, access, signal, nowMs: () => this.#nowMs() }).finally(() =>
      cancel.abort(),
    );
  }
}
