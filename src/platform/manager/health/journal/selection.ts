import type { Entry } from "../../../../model/journal/entry.ts";
import type { JournalSearch, Series } from "../../../../model/journal/journal-api.ts";
import { isRoutine, topicOf } from "./rows.ts";

/** A longer pause ends a series. It grows with the range, so that an hourly job is one entry of a month. */
const pause = { minMs: 600_000, maxMs: 2 * 3_600_000, shareOfRange: 0.01 };
/** In a full answer, routine entries keep this share. */
const routineShare = 0.25;

type Growing = { -readonly [Key in keyof Series]: Series[Key] };

/** Chooses the answer to a search from entries that come newest first. Its memory is bounded by the limit. */
export class Selection {
  readonly #search: JournalSearch;
  readonly #pauseMs: number;
  readonly #notable = new Map<string, Series>();
  readonly #routine: Series[] = [];
  readonly #byTopic = new Map<string, Growing>();
  readonly #replaced = new Set<string>();

  constructor(search: JournalSearch, nowMs: number) {
    this.#search = search;
    const shareMs = (Math.min(search.untilMs, nowMs) - search.sinceMs) * pause.shareOfRange;
    this.#pauseMs = Math.min(pause.maxMs, Math.max(pause.minMs, shareMs));
  }

  /** Whether earlier entries no longer matter. */
  get isFull(): boolean {
    const { limit, listsRuns } = this.#search;
    return (listsRuns ? this.#routine.length : this.#notable.size) > limit;
  }

  add(entry: Entry): void {
    const { stack, service, isWanted, listsRuns, limit } = this.#search;
    const { fact, id, atMs } = entry;
    if ((stack && entry.stack !== stack) || (service && !entry.services?.includes(service))) return;
    if (!isWanted(entry) || this.#replaced.has(id)) return;
    const series = { first: entry, count: fact.type === "failure" ? fact.count : 1, lastMs: atMs };
    if (!isRoutine(entry)) {
      if (fact.type === "request" && fact.replaces) {
        this.#notable.delete(fact.replaces);
        this.#replaced.add(fact.replaces);
      }
      this.#notable.set(id, series);
      return;
    }
    const folds = !listsRuns && fact.type !== "problem" && fact.type !== "autoscale";
    const topic = topicOf(entry);
    const later = this.#byTopic.get(topic);
    if (folds && later && later.first.atMs - atMs <= this.#pauseMs) {
      later.first = entry;
      later.count += series.count;
    } else if (this.#routine.length <= limit) {
      this.#routine.push(series);
      this.#byTopic.set(topic, series);
    }
  }

  result(): { found: Series[]; hasEarlier: boolean } {
    const { limit } = this.#search;
    const room = Math.max(limit - this.#notable.size, Math.floor(limit * routineShare));
    const routine = this.#routine.slice(0, room);
    const notable = [...this.#notable.values()].slice(0, limit - routine.length);
    return {
      found: [...routine, ...notable].reverse().sort((a, b) => a.first.atMs - b.first.atMs),
      hasEarlier: this.#routine.length + this.#notable.size > limit,
    };
  }
}
