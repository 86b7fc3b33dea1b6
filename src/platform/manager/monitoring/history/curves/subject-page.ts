import type { Subject } from "../../metrics/reading.ts";
import { SubjectSums, subjectKey } from "./subject-sums.ts";

/** A page has at most so many steps of curves. Its last subjects give way to stay within that. */
const cellsMax = 100_000;
/** Omitted subjects are counted up to here. */
const omittedMax = 10_000;
/** A curve costs at least as much as so many steps. */
const stepsMin = 10;

/** Collects the first subjects by `subjectKey` that fit into one answer, in whichever order they turn up. */
export class SubjectPage {
  readonly #steps: number;
  readonly #measures: ReadonlySet<string>;
  readonly #subjects = new Map<string, SubjectSums>();
  /** The keys of the subjects that have a curve, in order. */
  readonly #keys: string[] = [];
  readonly #omitted = new Set<string>();
  /** Subjects from this key on belong to later pages. */
  #end: string | undefined;
  #curvesLeft: number;

  constructor(steps: number, measures: readonly string[]) {
    this.#steps = steps;
    this.#measures = new Set(measures);
    this.#curvesLeft = Math.floor(cellsMax / Math.max(steps, stepsMin));
  }

  get omitted(): number {
    return this.#omitted.size;
  }

  subjects(): SubjectSums[] {
    return this.#keys.flatMap((key) => this.#subjects.get(key) ?? []);
  }

  sinkOf(subject: Subject): SubjectSums | undefined {
    const key = subjectKey(subject);
    if (this.#omits(key)) return undefined;
    const sums =
      this.#subjects.get(key) ??
      new SubjectSums(subject, this.#steps, (measure) => this.#admits(key, measure));
    this.#subjects.set(key, sums);
    sums.include(subject);
    return sums;
  }

  #admits(key: string, measure: string): boolean {
    if (!this.#measures.has(measure) || !this.#subjects.has(key) || this.#omits(key)) return false;
    if (this.#subjects.get(key)?.curveCount === 0) {
      this.#keys.splice(this.#keys.findLastIndex((other) => other < key) + 1, 0, key);
    }
    if (this.#curvesLeft === 0) {
      const last = this.#keys.pop() ?? key;
      this.#end = last;
      this.#omits(last);
      if (last === key) return false;
    }
    this.#curvesLeft -= 1;
    return true;
  }

  /** Drops a subject if it belongs to a later page. */
  #omits(key: string): boolean {
    if (this.#end === undefined || key < this.#end) return false;
    const sums = this.#subjects.get(key);
    this.#curvesLeft += sums?.curveCount ?? 0;
    sums?.clear();
    this.#subjects.delete(key);
    if (this.#omitted.size < omittedMax) this.#omitted.add(key);
    return true;
  }
}
