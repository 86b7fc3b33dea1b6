import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import type { Clock } from "../base/clock.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { noStopwatch, type Stopwatch } from "../base/meter.ts";
import type { ClockReset } from "../gen/skep/ClockReset.ts";
import type { StoreEvent } from "./objects.ts";
import { asPatch } from "./release-patch.ts";
import { omitStoredSpecs } from "./revision-specs.ts";
import { StoreStateMachine } from "./state-machine.ts";
import { encodeEntry, type StoreChange } from "./store-entry.ts";
import type { StoreView, Transaction } from "./store-view.ts";
import { OverlayTransaction } from "./transaction.ts";

const attemptsMax = 5;
/** Maximum number of objects in one proposal of `batch`. Building or applying it takes much less than 10 ms. */
export const batchActionsMax = 50;
const batchBytesMax = 1024 * 1024;

/** Commits entries. Raft implements it. */
export interface Proposer {
  /**
   * Resolves with the result of `apply`, or rejects with its error, once the entry is applied on this node. Entries are
   * applied in order. After NOT_LEADER, RESOURCE_EXHAUSTED, and UNAVAILABLE with `details.sent` "no", the entry is
   * never applied. After any other UNAVAILABLE it may still be applied later.
   */
  propose(data: Uint8Array): Promise<unknown>;
}

export interface StoreDeps {
  readonly proposer: Proposer;
  readonly clock: Pick<Clock, "now">;
  /** The time by which the journal dates changes, if `clock` may be ahead of it. */
  readonly trueNow?: () => number;
  readonly log: Logger;
  /** Measures how long writes take. */
  readonly stopwatch?: Stopwatch;
}

/**
 * Called synchronously after each applied entry. Must not throw. With `isRestored`, the events are not changes: they
 * show each object of a snapshot as created, for listeners that maintain an index of the whole state.
 */
export type StoreListener = (
  events: readonly StoreEvent[],
  index: number,
  isRestored: boolean,
) => void;
/** `before` is the replaced state. Listeners must not keep it. */
export type ResetListener = (before: StoreView) => void;

type Change = (tx: Transaction) => void;

/** The cluster's state in memory. All changes go through this class. */
export class Store {
  /** The state machine for raft. */
  readonly stateMachine: StoreStateMachine;
  readonly #deps: StoreDeps;
  readonly #listeners = new Set<StoreListener>();
  readonly #resetListeners = new Set<ResetListener>();
  readonly #retrying = new KeyedMutex();
  /** Number of proposals with an unknown outcome, and how many of those have been resolved since. */
  #unknown = 0;
  #resolved = 0;
  #proposing = 0;
  /** Resolves when the pending reset of the clock has been applied or has failed. */
  #resetting: Promise<unknown> | undefined;

  constructor(deps: StoreDeps) {
    this.#deps = deps;
    this.stateMachine = new StoreStateMachine({
      onEvents: (...event) => this.#notify(this.#listeners, (fn) => fn(...event)),
      onReset: (before) => this.#notify(this.#resetListeners, (fn) => fn(before)),
    });
  }

  /** Whether a proposal of this node waits for its outcome. */
  get isWriting(): boolean {
    return this.#proposing > 0;
  }

  /** The current state. Do not keep the view over an await. */
  view(): StoreView {
    return this.stateMachine.view();
  }

  /** Begins a transaction on the current state, for `commit`. Do not keep it over an await. */
  begin(): Transaction & { readonly changes: OverlayTransaction["changes"] } {
    return new OverlayTransaction(this.stateMachine.tables, this.stateMachine.index);
  }

  /**
   * Proposes the changes of a transaction as one atomic entry, if there are any. Resolves when it is applied on this
   * node. Throws OUT_OF_DATE or ALREADY_EXISTS when another entry came first, and the errors of the proposer.
   */
  async commit(tx: Pick<OverlayTransaction, "changes">): Promise<void> {
    const changes = tx.changes();
    if (changes.length === 0) return;
    await this.#propose(this.#encode(changes));
  }

  /**
   * Like `commit`, and the same entry then sets the cluster clock back (see `clock-reset.ts`). Proposals that are made
   * meanwhile have the old time, so they fail with OUT_OF_DATE.
   */
  async resetClock(tx: Pick<OverlayTransaction, "changes">, reset: ClockReset): Promise<void> {
    const proposal = this.#propose(this.#encode(tx.changes(), reset));
    this.#resetting ??= Promise.allSettled([proposal]).then(() => {
      this.#resetting = undefined;
    });
    await this.#resetting;
    await proposal;
  }

  /**
   * Runs `change` on a transaction and commits it as one entry. When another entry came first, it runs `change` again
   * on the new state, up to 5 times in all; so `change` must be pure. Throws the errors of `change` and of `commit`.
   */
  async update<T>(change: (tx: Transaction) => T): Promise<T> {
    const first = await this.#attempt(change);
    if (first.done) return first.result;
    // After a conflict, writers retry one after another, so that they do not conflict with each other again.
    return await this.#retrying.run("retry", async () => {
      for (let attempt = 2; ; attempt += 1) {
        const next = await this.#attempt(change);
        if (next.done) return next.result;
        if (attempt === attemptsMax) throw next.error;
      }
    });
  }

  /**
   * Makes many small changes in few entries, with up to 50 objects or 1 MiB in each. This is not atomic: after an
   * error, earlier entries remain. Conflicts are retried as in `update`.
   */
  async batch(changes: Iterable<Change>): Promise<void> {
    const end = this.#deps.stopwatch?.start("swarm_store_batch_latency_seconds");
    let group: Change[] = [];
    let tx = this.begin();
    for (const change of changes) {
      change(tx);
      group.push(change);
      if (tx.actionCount < batchActionsMax) continue;
      await this.#commitGroup(group, tx);
      group = [];
      tx = this.begin();
    }
    await this.#commitGroup(group, tx);
    end?.();
  }

  /**
   * Resolves when the outcome of every earlier proposal is known and visible in the state. That is immediate unless an
   * outcome is unknown. Code that allocates something which the state shows as free must call this first, because a
   * pending entry may have allocated it already. Throws the errors of the proposer.
   */
  async catchUp(): Promise<void> {
    // Once an entry is applied, all earlier ones are applied or lost. An empty entry is enough.
    if (this.#resolved !== this.#unknown) await this.#propose(this.#encode([]));
  }

  /** Calls the listener with every change. Returns a function that unsubscribes. */
  subscribe(listener: StoreListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Calls the listener when a snapshot or a reset of the clock has replaced the whole state, before the events of its
   * objects. Returns a function that unsubscribes.
   */
  onReset(listener: ResetListener): () => void {
    this.#resetListeners.add(listener);
    return () => void this.#resetListeners.delete(listener);
  }

  async #attempt<T>(
    change: (tx: Transaction) => T,
  ): Promise<{ done: true; result: T } | { done: false; error: unknown }> {
    const tx = this.begin();
    const result = change(tx);
    try {
      await this.commit(tx);
      return { done: true, result };
    } catch (error) {
      if (!isConflict(error)) throw error;
      this.#deps.log.debug({ err: error }, "another entry came first, repeating the change");
      return { done: false, error };
    }
  }

  async #commitGroup(
    group: readonly Change[],
    tx: Pick<OverlayTransaction, "changes">,
  ): Promise<void> {
    const changes = tx.changes();
    if (changes.length === 0) return;
    const data = this.#encode(changes);
    if (data.length > batchBytesMax && group.length > 1) {
      const middle = Math.ceil(group.length / 2);
      for (const half of [group.slice(0, middle), group.slice(middle)]) {
        const halfTx = this.begin();
        for (const change of half) change(halfTx);
        await this.#commitGroup(half, halfTx);
      }
      return;
    }
    try {
      await this.#propose(data);
    } catch (error) {
      if (!isConflict(error)) throw error;
      await this.update((retry) => {
        for (const change of group) change(retry);
      });
    }
  }

  async #propose(data: Buffer): Promise<void> {
    const { stopwatch = noStopwatch, proposer } = this.#deps;
    if (this.#resetting !== undefined) {
      await this.#resetting;
      throw new ClusterError("OUT_OF_DATE", "the swarm's clock was being reset: try again");
    }
    const unknownBefore = this.#unknown;
    this.#proposing += 1;
    try {
      await stopwatch.time("swarm_store_write_tx_latency_seconds", () => proposer.propose(data));
      this.#resolved = unknownBefore;
    } catch (error) {
      if (mayStillApply(error)) this.#unknown += 1;
      throw error;
    } finally {
      this.#proposing -= 1;
    }
  }

  #encode(changes: readonly StoreChange[], clockReset?: ClockReset): Buffer {
    const view = this.view();
    const logged = changes.map((change) => omitStoredSpecs(asPatch(change, view), view));
    return encodeEntry(
      logged,
      this.#deps.clock.now(),
      this.stateMachine.codec,
      this.#deps.trueNow?.(),
      clockReset,
    );
  }

  #notify<L>(listeners: ReadonlySet<L>, call: (listener: L) => void): void {
    for (const listener of [...listeners]) {
      try {
        call(listener);
      } catch (error) {
        // The state has already changed, so the other listeners must be called even if one fails.
        this.#deps.log.error({ err: error }, "a listener of the store failed");
      }
    }
  }
}

/** Whether the entry of a failed proposal may still be applied. */
function mayStillApply(error: unknown): boolean {
  return isClusterError(error, "UNAVAILABLE") && error.details["sent"] !== "no";
}

/** Whether a change failed only because another entry came first. It can be repeated on the new state. */
export function isConflict(error: unknown): boolean {
  return isClusterError(error, "OUT_OF_DATE", "ALREADY_EXISTS");
}
