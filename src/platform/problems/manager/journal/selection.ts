import type { Entry } from "../../model/entry.ts";
import type { JournalSearch, Series } from "../../model/journal-api.ts";
import { isRoutine, topicOf } from "./rows.ts";

/**
 * A longer gap ends a series of repeats. It scales with the search range, so an hourly job is one line in a month's
 * view.
 */
const seriesGap = { minMs: 600_000, maxMs: 2 * 3_600_000, shareOfRange: 0.01 };
/** When the result exceeds the limit, this fraction is reserved for routine (frequently repeating) entries. */
const routineShare = 0.25;

type MutableSeries = { -readonly [Key in keyof Series]: Series[Key] };

/**
 * Builds a search result from entries added newest first, collapsing repeats into series. Memory use is bounded by the
 * limit.
 */
export class Selection {
  readonly #search: JournalSearch;
  readonly #seriesGapMs: number;
  readonly #notable = new Map<string, Series>();
  readonly #routine: Series[] = [];
  readonly #byTopic = new Map<string, MutableSeries>();
  readonly #replaced = new Set<string>();

  constructor(search: JournalSearch, nowMs: number) {
    this.#search = search;
    const shareMs = (Math.min(search.untilMs, nowMs) - search.sinceMs) * seriesGap.shareOfRange;
    this.#seriesGapMs = Math.min(seriesGap.maxMs, Math.max(seriesGap.minMs, shareMs));
  }

  /** Whether earlier entries no longer matter. */
  get isFull(): boolean {
    const { limit, listsRuns } = this.#search;
    // A search that lists job runs finds only routine entries.
    return (listsRuns ? this.#routine.length : this.#notable.size) > limit;
  }

  add(entry: Entry): void {
    const { stack, service, filter, listsRuns, limit } = this.#search;
    const { fact, id, atMs } = entry;
    if (stack && entry.stack !== stack) return;
    if (service && !entry.services?.includes(service)) return;
    if (!filter(entry) || this.#replaced.has(id)) return;
    const series = { first: entry, count: fact.type === "failure" ? fact.count : 1, lastMs: atMs };
    if (!isRoutine(entry)) {
      // A request's audit entry names the user, and so supersedes the entry derived from its store write.
      if (fact.type === "request" && fact.replaces) {
        this.#notable.delete(fact.replaces);
        this.#replaced.add(fact.replaces);
      }
      this.#notable.set(id, series);
      return;
    }
    const canCollapse = !listsRuns && fact.type !== "problem" && fact.type !== "autoscale";
    const topic = topicOf(entry);
    const later = this.#byTopic.get(topic);
    if (canCollapse && later && later.first.atMs - atMs <= this.#seriesGapMs) {
      later.first = entry;
      later.count += series.count;
    } else if (this.#routine.length <= limit) {
      this.#routine.push(series);
      this.#byTopic.set(topic, series);
    }
  }

  result(): { found: Series[]; hasEarlier: boolean } {
    const { limit } = this.#search;
    const routineLimit = Math.max(limit - this.#notable.size, Math.floor(limit * routineShare));
    const routine = this.#routine.slice(0, routineLimit);
    const notable = [...this.#notable.values()].slice(0, limit - routine.length);
    return {
      // Oldest first. Reversing before the stable sort keeps entries with equal times in order.
      found: [...routine, ...notable].reverse().sort((a, b) => a.first.atMs - b.first.atMs),
      hasEarlier: this.#routine.length + this.#notable.size > limit,
    };
  }
}
