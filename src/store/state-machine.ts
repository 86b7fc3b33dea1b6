import { setImmediate } from "node:timers/promises";
import type { ClockReset } from "../gen/skep/ClockReset.ts";
import type { Meta } from "../gen/skep/Meta.ts";
import type { Timestamp } from "../gen/skep/Timestamp.ts";
import { toTimestamp } from "../model/time.ts";
import { checkChanges } from "./check-changes.ts";
import { timeAfterReset } from "./clock-reset.ts";
import { deepFreeze } from "./deep-freeze.ts";
import { detachBytes } from "./detach-bytes.ts";
import { LiveView } from "./live-view.ts";
import { timeMapper } from "./map-times.ts";
import { createMigrate } from "./migrations/migrate.ts";
import { type ObjectOf, type StoreEvent, type TableName, tableNames } from "./objects.ts";
import { asWhole } from "./release-patch.ts";
import { addStoredSpecs } from "./revision-specs.ts";
import { shareParts } from "./share-parts.ts";
import { shareWithOthers } from "./share-with-others.ts";
import { SharingCodec } from "./sharing-codec.ts";
import { readSnapshot, writeSnapshot } from "./snapshot.ts";
import { decodeEntry, type StoreChange } from "./store-entry.ts";
import type { StoreView } from "./store-view.ts";
import { createTables, type Tables, tableOf } from "./tables/tables.ts";

/** Receives changes of the state. */
export interface StateListener {
  /** With `isRestored`, the events show the objects of a snapshot. Most of them did not change. */
  onEvents(events: readonly StoreEvent[], index: number, isRestored: boolean): void;
  /** The whole state was replaced; `before` is the old one. `onEvents` follows for all objects, in several calls. */
  onReset(before: StoreView): void;
}

/** Objects of a snapshot per call of `onEvents`. Listeners need some microseconds for each. */
const eventsPerCall = 500;

interface Stamp {
  readonly version: { readonly index: number };
  readonly now: Timestamp;
}

/**
 * The replicated state. Equal entries lead to equal states on every manager, so nothing here uses a clock or random
 * numbers. It implements raft's `StateMachine`.
 */
export class StoreStateMachine {
  readonly #listener: StateListener;
  /** Proposals use the same codec, so that encoding and decoding share its cache. */
  readonly codec = new SharingCodec();
  readonly #migrate = createMigrate();
  #tables: Tables = createTables();
  #index = 0;
  #lastTime = { proposedAtMs: 0, aheadMs: 0 };

  constructor(listener: StateListener) {
    this.#listener = listener;
  }

  get tables(): Tables {
    return this.#tables;
  }

  /** Index of the last applied entry, even if it was rejected. */
  get index(): number {
    return this.#index;
  }

  /** The cluster's time of the entry that listeners are told of, and how far that was ahead of the true time. */
  get lastTime(): { readonly proposedAtMs: number; readonly aheadMs: number } {
    return this.#lastTime;
  }

  view(): LiveView {
    return new LiveView(this.#tables, this.#index);
  }

  /**
   * Makes all changes of an entry, or none: then it throws OUT_OF_DATE or ALREADY_EXISTS. An empty entry changes
   * nothing.
   */
  apply(entry: { readonly index: number; readonly data: Uint8Array }): number {
    this.#index = entry.index;
    if (entry.data.length === 0) return entry.index;
    const decoded = decodeEntry(entry.data, this.codec);
    const { changes, proposedAtMs, trueAtMs = proposedAtMs, clockReset } = decoded;
    this.#lastTime = { proposedAtMs, aheadMs: proposedAtMs - trueAtMs };
    checkChanges(this.#tables, changes);
    // All objects of the entry share one version and time.
    const stamp = { version: { index: entry.index }, now: toTimestamp(proposedAtMs) };
    const view = this.view();
    const events = changes.map((change) =>
      this.#make(addStoredSpecs(asWhole(change, view), view), stamp),
    );
    this.#listener.onEvents(events, entry.index, false);
    if (clockReset) this.#resetClock(proposedAtMs, clockReset);
    return entry.index;
  }

  /** The state at the time of the call, in chunks of at most 1 MiB. Later entries can be applied meanwhile. */
  snapshot(): AsyncIterable<Uint8Array> {
    // Objects are immutable, so a copy of the lists is enough.
    const objects = tableNames.map((table) => ({
      table,
      objects: tableOf(this.#tables, table).toArray(),
    }));
    return writeSnapshot(this.#index, objects, this.codec, this.view().cluster()?.features);
  }

  /**
   * Replaces the state by a snapshot. When the snapshot is damaged, it throws DATA_LOSS and keeps the old state.
   * Resolves when listeners have received all objects, 500 per iteration of the event loop. Raft must not apply entries
   * before.
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const tables = createTables();
    let before: Meta | undefined;
    const put = <T extends TableName>(table: T, object: ObjectOf[T]): void => {
      // Consecutive objects were often written at the same time.
      if (object.meta !== null) before = shareParts(object.meta, before);
      tableOf(tables, table).put(this.#toStored(table, object, undefined, tables));
    };
    const index = await readSnapshot(chunks, put, this.codec);
    const replaced = this.view();
    this.#tables = tables;
    this.#index = index;
    this.#listener.onReset(replaced);
    for (const events of slicesOf(createEvents(tables))) {
      this.#listener.onEvents(events, index, true);
      await setImmediate();
    }
  }

  /** Objects keep their versions, and listeners see a replaced state, since nothing has happened to the objects. */
  #resetClock(fromMs: number, clockReset: ClockReset): void {
    const reset = { ...clockReset, fromMs };
    const mapTimes = timeMapper((ms, kind) => timeAfterReset(ms, kind, reset));
    const [replaced, tables] = [this.view(), createTables()];
    for (const table of tableNames) {
      for (const object of replaced.all(table))
        tableOf(tables, table).put(deepFreeze(mapTimes(table, object)));
    }
    this.#tables = tables;
    this.#listener.onReset(replaced);
    for (const events of slicesOf(createEvents(tables)))
      this.#listener.onEvents(events, this.#index, true);
  }

  #make(change: StoreChange, { version, now }: Stamp): StoreEvent {
    if (change.kind === "remove") {
      const object = tableOf(this.#tables, change.table).delete(change.object.id);
      return { kind: "remove", table: change.table, object, previous: object } as StoreEvent;
    }
    const before = tableOf(this.#tables, change.table).get(change.object.id);
    const meta: Meta = { version, createdAt: before?.meta?.createdAt ?? now, updatedAt: now };
    const changed = withSpecVersion(withMeta(change.object, meta), change.table, version.index);
    const object = this.#toStored(change.table, changed, before, this.#tables);
    const previous = tableOf(this.#tables, change.table).put(object);
    return {
      kind: previous === undefined ? "create" : "update",
      table: change.table,
      object,
      ...(previous === undefined ? {} : { previous }),
    } as StoreEvent;
  }

  /** Converts a decoded object to today's model, and makes it small and immutable. */
  #toStored<T extends TableName>(
    table: T,
    object: ObjectOf[T],
    before: ObjectOf[T] | undefined,
    tables: Tables,
  ): ObjectOf[T] {
    const migrated = this.#migrate(table, object);
    if (migrated !== object) Object.assign(object, migrated); // A copy needs more memory, see `withMeta`.
    shareWithOthers(object, before, tables);
    if (table !== "task") detachBytes(object); // Tasks are many, and have bytes only in their shared specs.
    return deepFreeze(object);
  }
}

// This changes the object, which was decoded for this call, to save a copy.
function withMeta<O extends ObjectOf[TableName]>(object: O, meta: Meta): O {
  object.meta = meta;
  return object;
}

/**
 * Sets the spec version of a service, node or cluster to this entry if the change left it empty. A task has the spec
 * version of its service.
 */
function withSpecVersion<O extends ObjectOf[TableName]>(
  object: O,
  table: TableName,
  index: number,
): O {
  if (table === "task") return object;
  const isOpen = "specVersion" in object && object.specVersion === null;
  return isOpen ? { ...object, specVersion: { index } } : object;
}

function* createEvents(tables: Tables): Generator<StoreEvent> {
  for (const table of tableNames) {
    for (const object of tableOf(tables, table).values()) {
      yield { kind: "create", table, object } as StoreEvent;
    }
  }
}

function* slicesOf(events: Iterable<StoreEvent>): Generator<readonly StoreEvent[]> {
  let slice: StoreEvent[] = [];
  for (const event of events) {
    slice.push(event);
    if (slice.length < eventsPerCall) continue;
    yield slice;
    slice = [];
  }
  if (slice.length > 0) yield slice;
}
