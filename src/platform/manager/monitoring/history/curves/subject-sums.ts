import { measures } from "../../../../../api/syntax/measures.ts";
import type { Curve } from "../../../../../gen/skep/Curve.ts";
import type { Subject } from "../../metrics/reading.ts";
import { type FigureSink, type FrameEntry, namesMax } from "./frame.ts";

const counts: ReadonlySet<string> = new Set(
  Object.entries(measures).flatMap(([name, { unit }]) => (unit === "count" ? name : [])),
);

/** Identifies and orders subjects. It includes the stack, since a route or a name may pass to another user's stack. */
export function subjectKey({ kind, name, stack }: Subject): string {
  return `${kind} ${name} ${stack}`;
}

/** Joins the figures that frames have of one subject into steps. */
export class SubjectSums implements FigureSink {
  #subject: Subject;
  readonly #steps: number;
  readonly #admits: (measure: string) => boolean;
  readonly #measures: string[] = [];
  /** For each step of each measure: the sum, the peak and the weight. */
  readonly #cells: number[] = [];

  /** `admits` is asked before a curve is begun. */
  constructor(subject: Subject, steps: number, admits: (measure: string) => boolean) {
    this.#subject = subject;
    this.#steps = steps;
    this.#admits = admits;
  }

  get subject(): Subject {
    return this.#subject;
  }

  get curveCount(): number {
    return this.#measures.length;
  }

  /** Adds the services and nodes that the subject had at another time. */
  include(other: Subject): void {
    const services = joined(this.#subject.services, other.services);
    const nodes = joined(this.#subject.nodes, other.nodes);
    if (services !== this.#subject.services || nodes !== this.#subject.nodes)
      this.#subject = { ...other, services, nodes };
  }

  add(measure: string, step: number, mean: number, peak: number, weight: number): void {
    let curve = this.#measures.indexOf(measure);
    const cells = this.#cells;
    if (curve < 0) {
      if (!this.#admits(measure)) return;
      curve = this.#measures.push(measure) - 1;
      for (let added = 0; added < this.#steps; added += 1) cells.push(0, 0, 0);
    }
    const at = 3 * (curve * this.#steps + step);
    cells[at] = (cells[at] ?? 0) + (counts.has(measure) ? mean : mean * weight);
    cells[at + 1] = Math.max(cells[at + 1] ?? 0, peak);
    cells[at + 2] = (cells[at + 2] ?? 0) + weight;
  }

  clear(): void {
    this.#measures.length = 0;
    this.#cells.length = 0;
  }

  curves(): Curve[] {
    return this.#measures.map((measure, curve) => {
      const means = new Array<number>(this.#steps).fill(Number.NaN);
      const peaks = means.slice();
      for (let step = 0; step < this.#steps; step += 1) {
        const at = 3 * (curve * this.#steps + step);
        if (this.#cells[at + 2] === 0) continue;
        means[step] = this.#meanAt(measure, at);
        peaks[step] = this.#cells[at + 1] ?? 0;
      }
      return { measure, means, peaks };
    });
  }

  /** The first step, for a frame. */
  entry(): FrameEntry {
    const at = (curve: number): number => 3 * curve * this.#steps;
    return {
      subject: this.#subject,
      weight: Math.max(0, ...this.#measures.map((_, curve) => this.#cells[at(curve) + 2] ?? 0)),
      measures: this.#measures,
      means: this.#measures.map((measure, curve) => this.#meanAt(measure, at(curve))),
      peaks: this.#measures.map((_, curve) => this.#cells[at(curve) + 1] ?? 0),
    };
  }

  #meanAt(measure: string, at: number): number {
    return (this.#cells[at] ?? 0) / (counts.has(measure) ? 1 : (this.#cells[at + 2] ?? 1));
  }
}

function joined(known: readonly string[], more: readonly string[]): readonly string[] {
  if (more.every((name) => known.includes(name))) return known;
  return [...new Set([...known, ...more])].slice(0, namesMax);
}
