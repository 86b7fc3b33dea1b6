import { metricDefinitions } from "../../../../../api/syntax/metric-definitions.ts";
import type { Curve } from "../../../../../gen/skep/Curve.ts";
import type { Subject } from "../../metrics/reading.ts";
import { type FrameEntry, type MetricSink, namesMax } from "./frame.ts";

/** Metrics that are summed over a step instead of averaged. */
const countMetrics: ReadonlySet<string> = new Set(
  Object.entries(metricDefinitions).flatMap(([name, { unit }]) => (unit === "count" ? name : [])),
);

/** Identifies and orders subjects. Includes the stack, because another user's stack may later reuse a route or name. */
export function subjectKey({ kind, name, stack }: Subject): string {
  return `${kind} ${name} ${stack}`;
}

/** The positions within a triple of cells. The sum is at position 0. */
const peakCell = 1;
const weightCell = 2;

/** Aggregates the metrics of one subject (a node, service, volume or route) into time steps. */
export class SubjectSums implements MetricSink {
  #subject: Subject;
  readonly #steps: number;
  readonly #admits: (measure: string) => boolean;
  readonly #measures: string[] = [];
  /** A flat array of (sum, peak, weight) triples, by metric and then by step. */
  readonly #cells: number[] = [];

  /** `admits` decides whether a time series may be added for a metric. */
  constructor(subject: Subject, steps: number, admits: (measure: string) => boolean) {
    this.#subject = subject;
    this.#steps = steps;
    this.#admits = admits;
  }

  get subject(): Subject {
    return this.#subject;
  }

  get seriesCount(): number {
    return this.#measures.length;
  }

  /** Adds the services and nodes that the subject had at another time. */
  include(other: Subject): void {
    const services = union(this.#subject.services, other.services);
    const nodes = union(this.#subject.nodes, other.nodes);
    if (services !== this.#subject.services || nodes !== this.#subject.nodes)
      this.#subject = { ...other, services, nodes };
  }

  add(measure: string, step: number, mean: number, peak: number, weight: number): void {
    let seriesIndex = this.#measures.indexOf(measure);
    const cells = this.#cells;
    if (seriesIndex < 0) {
      if (!this.#admits(measure)) return;
      seriesIndex = this.#measures.push(measure) - 1;
      for (let added = 0; added < this.#steps; added += 1) cells.push(0, 0, 0);
    }
    const offset = 3 * (seriesIndex * this.#steps + step);
    cells[offset] = (cells[offset] ?? 0) + (countMetrics.has(measure) ? mean : mean * weight);
    cells[offset + peakCell] = Math.max(cells[offset + peakCell] ?? 0, peak);
    cells[offset + weightCell] = (cells[offset + weightCell] ?? 0) + weight;
  }

  clear(): void {
    this.#measures.length = 0;
    this.#cells.length = 0;
  }

  toSeries(): Curve[] {
    return this.#measures.map((measure, seriesIndex) => {
      const means = new Array<number>(this.#steps).fill(Number.NaN);
      const peaks = means.slice();
      for (let step = 0; step < this.#steps; step += 1) {
        const offset = 3 * (seriesIndex * this.#steps + step);
        if (this.#cells[offset + weightCell] === 0) continue;
        means[step] = this.#meanAt(measure, offset);
        peaks[step] = this.#cells[offset + peakCell] ?? 0;
      }
      return { measure, means, peaks };
    });
  }

  /** The first step, in the form in which it is stored. */
  entry(): FrameEntry {
    const offsetOf = (seriesIndex: number): number => 3 * seriesIndex * this.#steps;
    return {
      subject: this.#subject,
      weight: Math.max(
        0,
        ...this.#measures.map(
          (_, seriesIndex) => this.#cells[offsetOf(seriesIndex) + weightCell] ?? 0,
        ),
      ),
      measures: this.#measures,
      means: this.#measures.map((measure, seriesIndex) =>
        this.#meanAt(measure, offsetOf(seriesIndex)),
      ),
      peaks: this.#measures.map(
        (_, seriesIndex) => this.#cells[offsetOf(seriesIndex) + peakCell] ?? 0,
      ),
    };
  }

  #meanAt(measure: string, offset: number): number {
    const sum = this.#cells[offset] ?? 0;
    return countMetrics.has(measure) ? sum : sum / (this.#cells[offset + weightCell] ?? 1);
  }
}

function union(known: readonly string[], more: readonly string[]): readonly string[] {
  if (more.every((name) => known.includes(name))) return known;
  return [...new Set([...known, ...more])].slice(0, namesMax);
}
