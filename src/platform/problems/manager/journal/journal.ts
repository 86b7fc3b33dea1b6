import type { Clock, Timer } from "../../../../base/clock.ts";
import { isClusterError } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { WatchMessage } from "../../../../gen/skep/WatchMessage.ts";
import { failureEvents } from "../../../../manager/events/failure-events.ts";
import {
  eventKey,
  subscribeEvents,
  type WatchedStore,
  watchStore,
} from "../../../../manager/events/watch.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import {
  type HistoryTables,
  tables as limits,
} from "../../../monitoring/manager/history/store/tables.ts";
import type { Entry, ProblemJournalEvent } from "../../model/entry.ts";
import type {
  EventFeed,
  EventRange,
  JournalApi,
  JournalSearch,
  Target,
  TargetKind,
} from "../../model/journal-api.ts";
import { findTarget, hostOf } from "./about.ts";
import { entriesFromState, journalEntriesOf } from "./entries-of.ts";
import { masksByStack, redactEntry, redactEvent } from "./redact.ts";
import { entryIdOf, entryOf, entryRow, eventOf, eventRow, mayMatch } from "./rows.ts";
import { Selection } from "./selection.ts";
import { type TieredRow, TieredTable } from "./tiered-table.ts";

/** Rows derived from the Raft log are written in batches. If a crash loses a batch, log replay recreates it. */
const batch = { delayMs: 500, rowsMax: 500 };
/** How many replayed event keys are remembered, to drop their duplicates from the live stream. */
const overlapMax = 10_000;
const allTime = { sinceMs: 0, untilMs: Infinity };

export interface JournalDeps {
  readonly store: WatchedStore;
  readonly tables: HistoryTables;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The cluster's history: human-readable entries, and Docker API events. */
export class Journal implements JournalApi {
  readonly #deps: JournalDeps;
  readonly #entries: TieredTable;
  readonly #events: TieredTable;
  readonly #pending: { entries: TieredRow[]; events: TieredRow[] } = { entries: [], events: [] };
  #unsubscribe: (() => void)[] = [];
  #timer: Timer | undefined;
  #backfilling: Promise<void> = Promise.resolve();

  constructor(deps: JournalDeps) {
    this.#deps = deps;
    this.#entries = new TieredTable(deps.tables, "journal");
    this.#events = new TieredTable(deps.tables, "events");
  }

  /** Must be called before Raft replays its log. */
  start(): void {
    const { store, clock } = this.#deps;
    // In an idle cluster the Raft log reaches far back, and every replay would recreate expired rows.
    const isRecent = () =>
      store.stateMachine.lastTime.proposedAtMs > this.now() - limits.journal.keepMs;
    this.#unsubscribe = [
      store.subscribe((events, _, isFromSnapshot) => {
        if (!isFromSnapshot && isRecent()) this.#onStoreEvents(events);
      }),
      // Events synthesized from a snapshot diff have no key. Skip them: other managers have stored the real events.
      subscribeEvents(store, clock, (message, key) => {
        if (key !== undefined && isRecent()) this.#addEvent(message, key);
      }),
      store.onReset(() => {
        this.#backfilling = this.#backfill().catch((err: unknown) =>
          this.#deps.log.debug({ err }, "earlier releases and failures were not recorded"),
        );
      }),
    ];
  }

  stop(): void {
    for (const unsubscribe of this.#unsubscribe.splice(0)) unsubscribe();
    this.#flush();
  }

  now(): number {
    return this.#deps.tables.now();
  }

  find(kind: TargetKind, ref: string): Target | undefined {
    try {
      return findTarget(this.#deps.store.view(), kind, ref);
    } catch (error) {
      if (isClusterError(error)) return undefined;
      throw error;
    }
  }

  record(entry: Entry): void {
    this.#addEntry(entry);
    this.#flush();
  }

  /** Records the re-election of the same leader, which causes no change in the store. */
  noteLeading(nodeId: string): void {
    const view = this.#deps.store.view();
    const node = view.get("node", nodeId);
    if (!node?.managerStatus?.leader || !node.description) return;
    const stamp = { id: `election/${view.index}`, atMs: this.now() };
    this.record({ ...stamp, node: hostOf(view, nodeId), fact: { type: "election" } });
  }

  async search(search: JournalSearch): ReturnType<JournalApi["search"]> {
    await this.#flushBeforeRead();
    const selection = new Selection(search, this.now());
    const range = { sinceMs: search.sinceMs, untilMs: search.untilMs + 1, isNewestFirst: true };
    for await (const row of this.#entries.read({ ...range, hasId: mayMatch(search) })) {
      const entry = entryOf(row);
      if (entry) selection.add(entry);
      if (selection.isFull) break;
    }
    const { found, hasEarlier } = selection.result();
    // Redact again, because a variable may have been stored after the entry that quotes its value.
    const masksOf = masksByStack(this.#deps.store.view());
    const redacted = found.map((series) => ({
      ...series,
      first: redactEntry(series.first, masksOf(series.first.stack)),
    }));
    return { found: redacted, hasEarlier };
  }

  /** The start entries of problems that have not been resolved. */
  async openProblems(): Promise<Entry<ProblemJournalEvent>[]> {
    const open = new Map<string, Entry<ProblemJournalEvent>>();
    for await (const row of this.#entries.read({
      ...allTime,
      hasId: (id) => id.startsWith("problem/"),
    })) {
      const entry = entryOf(row);
      if (entry?.fact.type !== "problem") continue;
      const { fact } = entry;
      // Only the entry for a problem's end has a duration.
      if (fact.lastedMs === undefined) open.set(fact.problemId, { ...entry, fact });
      else open.delete(fact.problemId);
    }
    return [...open.values()];
  }

  events(range: EventRange, signal: AbortSignal): EventFeed {
    const { store, clock } = this.#deps;
    const sentKeys = new Set<string>();
    return {
      // Skips each live event that `past` has already delivered.
      live: watchStore(store, clock, signal, (key) => sentKeys.delete(key)),
      past: this.#pastEvents(range, sentKeys),
    };
  }

  async *#pastEvents({ sinceMs, untilMs = Infinity, tail }: EventRange, sentKeys: Set<string>) {
    await this.#flushBeforeRead();
    const range = { sinceMs: Math.ceil(sinceMs), untilMs: untilMs + 1 };
    if (tail) {
      // Count backwards from the newest event, to find the time at which the last `tail` events start.
      let count = 0;
      for await (const row of this.#events.read({ ...range, isNewestFirst: true })) {
        count += 1;
        if (count !== tail) continue;
        range.sinceMs = row.timeMs;
        break;
      }
    }
    // A Set's iterator also sees later additions, so `oldest` always yields the oldest remaining key.
    const oldest = sentKeys.values();
    for await (const row of this.#events.read(range)) {
      sentKeys.add(row.id);
      if (sentKeys.size > overlapMax) sentKeys.delete(oldest.next().value ?? "");
      const message = eventOf(row);
      if (message) yield message;
    }
  }

  #onStoreEvents(events: readonly StoreEvent[]): void {
    const { store } = this.#deps;
    const { proposedAtMs, aheadMs: clockSkewMs } = store.stateMachine.lastTime;
    for (const entry of journalEntriesOf(events, store.view(), proposedAtMs))
      this.#addEntry({ ...entry, atMs: entry.atMs - clockSkewMs });
  }

  /** Records the releases and failures of a snapshot that the journal lacks, as after an upgrade or a restore. */
  async #backfill(): Promise<void> {
    const [view, nowMs] = [this.#deps.store.view(), this.now()];
    const recent = [...entriesFromState(view)].filter(
      ({ atMs }) => atMs <= nowMs && atMs > nowMs - limits.journal.keepMs,
    );
    if (recent.length === 0) return;
    const missing = new Map(recent.map((entry) => [entry.id, entry]));
    const failures = [...view.all("service")].flatMap((service) => failureEvents(service));
    // Match by entry id, because row keys include the time, which clock skew correction may have changed.
    for await (const { id } of this.#entries.read({
      ...allTime,
      hasId: (rowId) => missing.has(entryIdOf(rowId)),
    }))
      missing.delete(entryIdOf(id));
    const masksOf = masksByStack(this.#deps.store.view());
    for (const entry of missing.values()) this.#addEntry(entry, masksOf);
    for (const message of failures) {
      const key = eventKey(message, view.index);
      if (missing.has(key)) this.#addEvent(message, key);
    }
    this.#flush();
  }

  #addEntry(entry: Entry, masksOf = masksByStack(this.#deps.store.view())): void {
    this.#add("entries", entryRow(redactEntry(entry, masksOf(entry.stack))));
  }

  #addEvent(message: WatchMessage, key: string): void {
    const view = this.#deps.store.view();
    const masks = masksByStack(view)(stackOfSpec(view.get("service", message.id)?.spec));
    this.#add("events", eventRow(redactEvent(message, masks), key));
  }

  #add(list: "entries" | "events", item: TieredRow): void {
    if (this.#pending[list].push(item) >= batch.rowsMax) this.#flush();
    else this.#timer ??= this.#deps.clock.setTimer(batch.delayMs, () => this.#flush());
  }

  async #flushBeforeRead(): Promise<void> {
    await this.#backfilling;
    this.#flush();
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#entries.write(this.#pending.entries.splice(0));
    this.#events.write(this.#pending.events.splice(0));
  }
}
