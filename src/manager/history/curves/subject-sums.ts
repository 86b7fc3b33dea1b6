import { measures } from "../../../api/syntax/measures.ts";
import type { Curve } from "../../../gen/skep/Curve.ts";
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
  /** For each step of a measure: the sum, the peak and the weight. */
  readonly #cells = new Map<string, number[]>();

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
    return this.#cells.size;
  }

  /** Adds the services and nodes that the subject had at another time. */
  include(other: Subject): void {
    const services = joined(this.#subject.services, other.services);
    const nodes = joined(this.#subject.nodes, other.nodes);
    if (services !== this.#subject.services || nodes !== this.#subject.nodes)
      this.#subject = { ...other, services, nodes };
  }

  add(measure: string, step: number, mean: number, peak: number, weight: number): void {
    let cells = this.#cells.get(measure);
    if (cells === undefined) {
      if (!this.#admits(measure)) return;
      cells = new Array<number>(3 * this.#steps).fill(0);
      this.#cells.set(measure, cells);
    }
    const at = 3 * step;
    cells[at] = (cells[at] ?? 0) + (counts.has(measure) ? mean : mean * weight);
    cells[at + 1] = Math.max(cells[at + 1] ?? 0, peak);
    cells[at + 2] = (cells[at + 2] ?? 0) + weight;
  }

  clear(): void {
    this.#cells.clear();
  }

  curves(): Curve[] {
    return [...this.#cells].map(([measure, cells]) => {
      const means = new Array<number>(this.#steps).fill(Number.NaN);
      const peaks = means.slice();
      for (let step = 0; step < this.#steps; step += 1) {
        if (cells[3 * step + 2] === 0) continue;
        means[step] = meanAt(measure, cells, step);
        peaks[step] = cells[3 * step + 1] ?? 0;
      }
      return { measure, means, peaks };
    });
  }

  /** The first step, for a frame. */
  entry(): FrameEntry {
    const means: Record<string, number> = {};
    const peaks: Record<string, number> = {};
    let weight = 0;
    for (const [measure, cells] of this.#cells) {
      means[measure] = meanAt(measure, cells, 0);
      peaks[measure] = cells[1] ?? 0;
      weight = Math.max(weight, cells[2] ?? 0);
    }
    return { subject: this.#subject, weight, means, peaks };
  }
}

function meanAt(measure: string, cells: readonly number[], step: number): number {
  return (cells[3 * step] ?? 0) / (counts.has(measure) ? 1 : (cells[3 * step + 2] ?? 1));
}

function joined(known: readonly string[], more: readonly string[]): readonly string[] {
  if (more.every((name) => known.includes(name))) return known;
  return [...new Set([...known, ...more])].slice(0, namesMax);
}
