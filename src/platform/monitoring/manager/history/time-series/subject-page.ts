import type { Subject } from "../../metrics/reading.ts";
import { SubjectSums, subjectKey } from "./subject-sums.ts";

/** The maximum number of data points per page. Subjects that sort last are evicted to stay within it. */
const cellsMax = 100_000;
/** The count of omitted subjects is capped at this. */
const omittedMax = 10_000;
/** Each time series counts as at least this many data points. */
const stepsMin = 10;

/**
 * Collects one response page: the lowest subjects by `subjectKey` that fit, regardless of the order in which they
 * arrive.
 */
export class SubjectPage {
  readonly #steps: number;
  readonly #measures: ReadonlySet<string>;
  readonly #subjects = new Map<string, SubjectSums>();
  /** The sorted keys of the subjects that have at least one time series. */
  readonly #keys: string[] = [];
  readonly #omitted = new Set<string>();
  /** Subjects from this key on belong to later pages. */
  #end: string | undefined;
  #seriesLeft: number;

  constructor(steps: number, measures: readonly string[]) {
    this.#steps = steps;
    this.#measures = new Set(measures);
    this.#seriesLeft = Math.floor(cellsMax / Math.max(steps, stepsMin));
  }

  get omitted(): number {
    return this.#omitted.size;
  }

  subjects(): SubjectSums[] {
    return this.#keys.flatMap((key) => this.#subjects.get(key) ?? []);
  }

  sinkOf(subject: Subject): SubjectSums | undefined {
    const key = subjectKey(subject);
    if (this.#dropIfPastEnd(key)) return undefined;
    const sums =
      this.#subjects.get(key) ??
      new SubjectSums(subject, this.#steps, (measure) => this.#admitSeries(key, measure));
    this.#subjects.set(key, sums);
    sums.include(subject);
    return sums;
  }

  /** Whether a new time series may be added. If the page is full, evicts its last subject to make room. */
  #admitSeries(key: string, measure: string): boolean {
    if (!this.#measures.has(measure) || !this.#subjects.has(key) || this.#dropIfPastEnd(key))
      return false;
    if (this.#subjects.get(key)?.seriesCount === 0) {
      // The subject's first series: insert its key in sort order.
      this.#keys.splice(this.#keys.findLastIndex((other) => other < key) + 1, 0, key);
    }
    if (this.#seriesLeft === 0) {
      const last = this.#keys.pop() ?? key;
      this.#end = last;
      this.#dropIfPastEnd(last);
      if (last === key) return false;
    }
    this.#seriesLeft -= 1;
    return true;
  }

  /** Drops a subject if it belongs to a later page. */
  #dropIfPastEnd(key: string): boolean {
    if (this.#end === undefined || key < this.#end) return false;
    const sums = this.#subjects.get(key);
    this.#seriesLeft += sums?.seriesCount ?? 0;
    sums?.clear();
    this.#subjects.delete(key);
    if (this.#omitted.size < omittedMax) this.#omitted.add(key);
    return true;
  }
}
