import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { Run, Runtime } from "../incidents/worker.ts";
import { type Project, type Settings, settingsOf } from "./project.ts";

/** One run of the application. */
export interface AppRun extends Run {
  readonly settings: Settings;
  readonly slot: number;
  /** Whether the program could do its work when it started, and has not lost its dependency since. */
  works: boolean;
}

/** The application and its dependency. The oracle goes by this, and not by what the leader has recorded. */
export class World implements Runtime {
  /** In the order of their starts. */
  readonly runs: AppRun[] = [];
  /** The values of "image" and "mode" with which the program crashes. */
  readonly broken = new Set<number>();
  /** The images that no node can fetch yet. */
  readonly missing = new Set<number>();
  dependency = { isUp: true, password: 1 };
  readonly #project: Project;

  constructor(project: Project) {
    this.#project = project;
  }

  canRun({ image, mode, password }: Settings): boolean {
    const isBroken = this.missing.has(image) || this.broken.has(image) || this.broken.has(mode);
    return !isBroken && this.dependency.isUp && password === this.dependency.password;
  }

  /** The runs that do the service's work now. A periodic command does so if the last run in its slot has worked. */
  serving(replicas: number): AppRun[] {
    if (!this.#project.isPeriodic) return this.runs.filter(({ isUp, works }) => isUp && works);
    // Slots that a scaling has removed have not run lately.
    const lastRuns = this.runs.filter(
      (run) => run === this.runs.findLast(({ slot }) => slot === run.slot),
    );
    return lastRuns.slice(Math.max(0, lastRuns.length - replicas)).filter(({ works }) => works);
  }

  rejects({ spec }: Task): boolean {
    return this.missing.has(settingsOf({ task: spec, endpoint: null, annotations: null }).image);
  }

  start({ spec, endpoint, serviceAnnotations, slot }: Task): AppRun {
    const whole = { task: spec, endpoint: endpoint?.spec ?? null, annotations: serviceAnnotations };
    const settings = settingsOf(whole);
    const works = this.canRun(settings);
    const comesUp = works || !this.#project.hasHealthCheck;
    const exit = works ? { afterMs: 300, code: 0 } : { afterMs: 1_000, code: 1 };
    const ends = this.#project.isPeriodic || !works;
    const run = { settings, slot, works, comesUp, exit: ends ? exit : undefined, isUp: comesUp };
    this.runs.push(run);
    return run;
  }
}
