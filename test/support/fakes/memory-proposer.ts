import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { checkProposal } from "../../../src/raft/node/proposals.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import type { InputOf, ObjectOf, TableName } from "../../../src/store/objects.ts";
import { Store } from "../../../src/store/store.ts";
import { encodeEntry, type StoreChange } from "../../../src/store/store-entry.ts";
import type { Transaction } from "../../../src/store/store-view.ts";
import { failTest, watchInvariants } from "../invariants.ts";
import { FakeClock } from "./fake-clock.ts";

export interface Applying {
  apply(entry: {
    readonly index: number;
    readonly term: number;
    readonly data: Uint8Array;
  }): unknown;
}

/** An entry that is in the log but not committed yet. */
interface Held {
  readonly data: Uint8Array;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Replaces raft in tests. Every proposal is committed and applied in order, after the current microtasks. Between
 * `hold` and `release`, the test decides when entries are committed.
 */
export class MemoryProposer {
  /** If set, `propose` throws this error. */
  refusal: Error | undefined;
  /** The number of proposed entries. */
  proposals = 0;
  /** Their size in all. */
  bytes = 0;
  #stateMachine: Applying | undefined;
  #index = 0;
  #held: Held[] | undefined;

  /** Must be called before the first proposal. */
  attach(stateMachine: Applying): void {
    this.#stateMachine = stateMachine;
  }

  get index(): number {
    return this.#index;
  }

  async propose(data: Uint8Array): Promise<unknown> {
    await Promise.resolve();
    if (this.refusal !== undefined) throw this.refusal;
    if (data.length > 0) checkProposal(data);
    if (this.#stateMachine === undefined) throw new Error("attach a state machine first");
    this.proposals += 1;
    this.bytes += data.length;
    const held = this.#held;
    if (held === undefined) return this.applyNow(data);
    return await new Promise((resolve, reject) => {
      held.push({ data, resolve, reject });
    });
  }

  /** Leaves new entries uncommitted, as when the followers' disks hang. */
  hold(): void {
    this.#held ??= [];
  }

  /** Reports an unknown outcome to everyone who waits for an entry. The entries remain in the log. */
  expire(): void {
    const error = new ClusterError("UNAVAILABLE", "not confirmed in time");
    for (const { reject } of this.#held ?? []) reject(error);
  }

  /** Commits the first `count` entries, or all of them and everything that follows. */
  release(count?: number): void {
    const held = this.#held?.splice(0, count ?? this.#held.length) ?? [];
    if (count === undefined) this.#held = undefined;
    for (const { data, resolve, reject } of held) {
      try {
        resolve(this.applyNow(data));
      } catch (error) {
        reject(error);
      }
    }
  }

  /** Applies an entry synchronously, as if another manager had proposed it. */
  applyNow(data: Uint8Array): unknown {
    this.#index += 1;
    return this.#stateMachine?.apply({ index: this.#index, term: 1, data });
  }
}

/** A real store with a memory proposer. */
export interface MemoryStore {
  readonly store: Store;
  readonly proposer: MemoryProposer;
  readonly clock: FakeClock;
  /** Adds objects synchronously. They get the version of this write. */
  seed<T extends TableName>(table: T, ...objects: readonly InputOf[T][]): void;
  /** Jumps to a state that the invariants would not allow in one step. */
  force(change: (tx: Transaction) => void): void;
}

/** Creates an empty store for tests. A transaction that violates an invariant fails the running test. */
export function createMemoryStore(clock: FakeClock = new FakeClock()): MemoryStore {
  return createStore(clock, true);
}

/** One without invariants, for benchmarks and for tests of the store itself, to which a task is any record. */
export function createBareStore(clock: FakeClock = new FakeClock()): MemoryStore {
  return createStore(clock, false);
}

function createStore(clock: FakeClock, hasInvariants: boolean): MemoryStore {
  const proposer = new MemoryProposer();
  const store = new Store({ proposer, clock, log: silentLogger });
  proposer.attach(store.stateMachine);
  let isArranging = false;
  if (hasInvariants) watchInvariants(store, (error) => isArranging || failTest(error));
  const arrange = (changes: readonly StoreChange[]): void => {
    isArranging = true;
    proposer.applyNow(encodeEntry(changes, clock.now()));
    isArranging = false;
  };
  return {
    store,
    proposer,
    clock,
    seed(table, ...objects) {
      const changes = objects.map((object) => createChange(table, completeObject(table, object)));
      arrange(changes);
    },
    force(change) {
      const tx = store.begin();
      change(tx);
      arrange(tx.changes());
    },
  };
}

function createChange<T extends TableName>(table: T, object: ObjectOf[T]): StoreChange {
  return { kind: "create", table, expectedIndex: 0, object } as StoreChange;
}
