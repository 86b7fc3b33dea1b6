import { Backoff } from "../base/async/backoff.ts";
import { type Clock, sleep, type Timer } from "../base/clock.ts";
import { ClockStepWatch } from "../base/clock-steps.ts";
import { isClusterError } from "../base/errors.ts";
import { newId } from "../base/ids.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { StoreEvent } from "./objects.ts";
import { batchActionsMax, isConflict, type Store } from "./store.ts";
import type { StoreView, Transaction } from "./store-view.ts";

/** Maximum time without yielding. Nothing in the daemon may block the event loop for more than 10 ms. */
const sliceMs = 6;
/** After so many conflicts in succession, keys are committed one by one. */
const conflictsBeforeAlone = 3;
/** After so many conflicts in succession, the loop pauses. */
const conflictsBeforePause = 10;
const retryMs = { initialMs: 100, maxMs: 5_000 };

/** The result of reconciling one key. */
export interface Decision {
  /**
   * Changes to make, in order. They share an entry with those of other keys; more than 50 are split into several
   * entries.
   */
  readonly changes: readonly ((tx: Transaction) => void)[];
  /** Reconcile this key again at this time, in milliseconds of the wall clock, or earlier if that clock is stepped. */
  readonly wakeAtMs?: number;
  /** Other keys that must be reconciled too. */
  readonly alsoDecide?: readonly string[];
  /**
   * For a decision that reads very many objects: events do not cause the next one for this key until so many
   * milliseconds have passed. Otherwise the work would grow with the number of objects times the number of events.
   */
  readonly restMs?: number;
}

/**
 * Compares desired and observed state, part by part, and returns the changes that are needed. Each part has a key, such
 * as a service's id. Reconciling again after the changes must return none.
 */
export interface Reconciler {
  readonly name: string;
  /** The keys that an event may affect. */
  keysOf(event: StoreEvent, view: StoreView): Iterable<string>;
  allKeys(view: StoreView): Iterable<string>;
  /** Must be a pure function. `view` includes the changes for earlier keys, even if they are not committed yet. */
  reconcile(
    view: StoreView,
    key: string,
    context: { readonly nowMs: number; newId(): string },
  ): Decision;
}

/** The `restMs` of a decision that has read so many objects: 100 ms for each full thousand. */
export function restAfter(objects: number): number {
  return 100 * Math.floor(objects / 1_000);
}

export interface ReconcileLoopDeps {
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** How long to collect events before reconciling; 0 by default. */
  readonly debounceMs?: number;
}

/**
 * Runs a reconciler. Events mark keys as dirty. The loop reconciles each dirty key on the newest state and commits the
 * changes. If another writer changed the same objects first, it reconciles again. It yields to other work every few
 * milliseconds. If the wall clock is stepped while a key waits for a time, it reconciles all keys.
 */
export class ReconcileLoop {
  readonly #reconciler: Reconciler;
  readonly #deps: ReconcileLoopDeps;
  readonly #backoff: Backoff;
  readonly #steps: ClockStepWatch;
  readonly #stopping = new AbortController();
  readonly #wakes = new Map<string, Timer>();
  readonly #rests = new Map<string, { readonly timer: Timer; isDirty: boolean }>();
  readonly #keyBackoffs = new Map<string, Backoff>();
  #dirty = new Set<string>();
  /** The number of dirty keys that must be committed one by one, to find the one that causes an error. */
  #alone = 0;
  #conflicts = 0;
  #timer: Timer | undefined;
  #pass: Promise<void> | undefined;
  #unsubscribe: readonly (() => void)[] = [];

  constructor(reconciler: Reconciler, deps: ReconcileLoopDeps) {
    this.#reconciler = reconciler;
    this.#deps = deps;
    this.#backoff = new Backoff({ ...retryMs, random: deps.random });
    this.#steps = new ClockStepWatch(deps.clock, () =>
      this.#markKeys([...this.#wakes.keys(), ...reconciler.allKeys(deps.store.view())]),
    );
  }

  /** Starts the loop. All keys are reconciled once. */
  start(): void {
    const { store } = this.#deps;
    this.#unsubscribe = [
      store.subscribe((events) => this.#markEvents(events)),
      store.onReset(() => this.#dirty.clear()), // An event for each object follows.
    ];
    this.#markKeys(this.#reconciler.allKeys(store.view()));
  }

  /** Resolves when the current commit has finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#steps.stop();
    this.#timer?.cancel();
    for (const timer of this.#wakes.values()) timer.cancel();
    this.#wakes.clear();
    for (const { timer } of this.#rests.values()) timer.cancel();
    this.#rests.clear();
    await this.#pass;
  }

  #markEvents(events: readonly StoreEvent[]): void {
    const view = this.#deps.store.view();
    for (const event of events) this.#markKeys(this.#reconciler.keysOf(event, view));
  }

  #markKeys(keys: Iterable<string>): void {
    for (const key of keys) this.#mark(key);
    this.#schedule(this.#deps.debounceMs ?? 0);
  }

  #mark(key: string): void {
    const rest = this.#rests.get(key);
    if (rest === undefined) this.#dirty.add(key);
    else rest.isDirty = true;
  }

  #rest(key: string, restMs: number): void {
    if (this.#rests.has(key) || this.#stopping.signal.aborted) return;
    const timer = this.#deps.clock.setTimer(restMs, () => {
      this.#rests.delete(key);
      if (rest.isDirty) this.#markKeys([key]);
    });
    const rest = { timer, isDirty: false };
    this.#rests.set(key, rest);
  }

  #schedule(delayMs: number): void {
    if (this.#stopping.signal.aborted || this.#dirty.size === 0) return;
    if (this.#timer !== undefined || this.#pass !== undefined) return;
    this.#timer = this.#deps.clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      this.#pass = this.#run().finally(() => {
        this.#pass = undefined;
        this.#schedule(this.#deps.debounceMs ?? 0);
      });
    });
  }

  async #run(): Promise<void> {
    while (this.#dirty.size > 0 && !this.#stopping.signal.aborted) {
      const uncommitted = new Set<string>();
      try {
        await this.#slice(uncommitted);
        this.#conflicts = 0;
        this.#backoff.reset();
      } catch (error) {
        await this.#recover(uncommitted, error);
      }
    }
  }

  /**
   * Reconciles and commits as many keys as fit into one time slice. `uncommitted` receives the keys whose changes are
   * not committed yet.
   */
  async #slice(uncommitted: Set<string>): Promise<void> {
    const { store, clock } = this.#deps;
    // A change whose outcome is unknown must not be made twice, for example the creation of a task.
    await store.catchUp();
    const startMs = clock.monotonic();
    let tx = store.begin();
    for (const key of this.#dirty) {
      this.#dirty.delete(key);
      uncommitted.add(key);
      let decision = this.#decide(tx, key);
      if (tx.actionCount > 0 && tx.actionCount + decision.changes.length > batchActionsMax) {
        await store.commit(tx);
        uncommitted.clear();
        uncommitted.add(key);
        tx = store.begin();
        decision = this.#decide(tx, key);
      }
      for (const change of decision.changes) {
        change(tx);
        if (tx.actionCount < batchActionsMax) continue;
        await store.commit(tx);
        uncommitted.clear();
        uncommitted.add(key);
        tx = store.begin();
      }
      this.#keyBackoffs.delete(key);
      if (this.#alone > 0) {
        this.#alone -= 1;
        break;
      }
      if (clock.monotonic() - startMs >= sliceMs) break;
    }
    if (tx.actionCount > 0) await store.commit(tx);
    else if (this.#dirty.size > 0) await sleep(clock, 0);
  }

  #decide(view: StoreView, key: string): Decision {
    const context = { nowMs: this.#steps.now(), newId: () => newId(this.#deps.random) };
    const decision = this.#reconciler.reconcile(view, key, context);
    for (const other of decision.alsoDecide ?? []) this.#mark(other);
    if (decision.restMs) this.#rest(key, decision.restMs);
    this.#wakes.get(key)?.cancel();
    this.#wakes.delete(key);
    if (decision.wakeAtMs !== undefined) this.#wakeIn(key, decision.wakeAtMs - context.nowMs);
    if (this.#wakes.size > 0 && !this.#stopping.signal.aborted) this.#steps.start();
    else this.#steps.stop();
    return decision;
  }

  #wakeIn(key: string, delayMs: number): void {
    this.#wakes.get(key)?.cancel();
    const timer = this.#deps.clock.setTimer(delayMs, () => {
      this.#wakes.delete(key);
      this.#markKeys([key]);
    });
    this.#wakes.set(key, timer);
  }

  async #recover(uncommitted: ReadonlySet<string>, error: unknown): Promise<void> {
    const { log } = this.#deps;
    const reconciler = this.#reconciler.name;
    if (isConflict(error) || isClusterError(error, "NOT_FOUND")) {
      log.debug({ reconciler, err: error }, "another writer came first, reconciling again");
      this.#conflicts += 1;
      this.#retry(uncommitted, this.#conflicts >= conflictsBeforeAlone);
      if (this.#conflicts >= conflictsBeforePause) await this.#pause();
      return;
    }
    // Without uncommitted keys, the error came from `catchUp`.
    if (
      uncommitted.size === 0 ||
      isClusterError(error, "NOT_LEADER", "UNAVAILABLE", "RESOURCE_EXHAUSTED", "CANCELLED")
    ) {
      log.debug({ reconciler, err: error }, "cannot commit now, trying again later");
      this.#retry(uncommitted, false);
      await this.#pause();
      return;
    }
    if (uncommitted.size > 1) {
      this.#retry(uncommitted, true);
      return;
    }
    for (const key of uncommitted) {
      log.error({ reconciler, key, err: error }, "reconciling failed, trying again later");
      this.#wakeIn(key, this.#keyBackoff(key).nextMs());
    }
  }

  #retry(keys: ReadonlySet<string>, alone: boolean): void {
    this.#dirty = new Set([...keys, ...this.#dirty]);
    this.#alone = alone ? keys.size : 0;
  }

  #keyBackoff(key: string): Backoff {
    const existing = this.#keyBackoffs.get(key);
    if (existing !== undefined) return existing;
    const backoff = new Backoff({ ...retryMs, random: this.#deps.random });
    this.#keyBackoffs.set(key, backoff);
    return backoff;
  }

  async #pause(): Promise<void> {
    // It rejects only when the loop stops, which `run` checks itself.
    await sleep(this.#deps.clock, this.#backoff.nextMs(), this.#stopping.signal).catch(() => {});
  }
}
