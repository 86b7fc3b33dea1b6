import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { Run, Runtime } from "../incidents/worker.ts";
import { failingImage, type Project, type Settings, settingsOfTask } from "./project.ts";

/** One run of the application. */
export interface AppRun extends Run {
  readonly settings: Settings;
  readonly slot: number;
  /** Whether the program could do its work when it started, and has not lost its dependency since. */
  works: boolean;
  /** Whether it has started while its dependency was away, and stays up until that answers. */
  isWaiting: boolean;
}

/** The application and its dependency. The oracle goes by this, and not by what the leader has recorded. */
export class World implements Runtime {
  /** In the order of their starts. */
  readonly runs: AppRun[] = [];
  /** The values of "image" and "mode" with which the program crashes. */
  readonly broken = new Set<number>();
  /** The images that no node can fetch yet. */
  readonly missing = new Set<number>();
  /** The passwords with which the program waits for its dependency, instead of crashing. */
  readonly waiting = new Set<number>();
  dependency = { isUp: true, password: 1 };
  readonly #project: Project;

  constructor(project: Project) {
    this.#project = project;
  }

  canRun(settings: Settings): boolean {
    const { isUp, password } = this.dependency;
    return !this.#isBroken(settings) && isUp && settings.password === password;
  }

  /** Applies a change of the dependency to the runs, and returns those that fail. */
  reconnect(): AppRun[] {
    const affected = this.runs.filter(
      (run) => run.works || (run.isWaiting && run.isUp && this.dependency.isUp),
    );
    for (const run of affected) [run.works, run.isWaiting] = [this.canRun(run.settings), false];
    return affected.filter(({ works }) => !works);
  }

  /** The runs that do the service's work now. A periodic command does so if the last run in its slot has worked. */
  serving(replicas: number): AppRun[] {
    if (!this.#project.isPeriodic) return this.runs.filter(({ isUp, works }) => isUp && works);
    return this.lastRuns(replicas).filter(({ works }) => works);
  }

  /** The last run of each slot. Slots that a scaling has removed have not run lately. */
  lastRuns(replicas: number): AppRun[] {
    const lastRuns = this.runs.filter(
      (run) => run === this.runs.findLast(({ slot }) => slot === run.slot),
    );
    return lastRuns.slice(Math.max(0, lastRuns.length - replicas));
  }

  rejects(task: Task): boolean {
    return this.missing.has(settingsOfTask(task).image);
  }

  start(task: Task): Run {
    const { spec, slot } = task;
    if (spec?.container?.image.includes(failingImage))
      return { comesUp: false, exit: { afterMs: 15_000, code: 1 }, isUp: false };
    const settings = settingsOfTask(task);
    const works = this.canRun(settings);
    const isWaiting =
      this.waiting.has(settings.password) && !this.dependency.isUp && !this.#isBroken(settings);
    const comesUp = works || isWaiting || !this.#project.hasHealthCheck;
    const exit = works ? { afterMs: 300, code: 0 } : { afterMs: 1_000, code: 1 };
    const ends = this.#project.isPeriodic || !(works || isWaiting);
    const run = {
      settings,
      slot,
      works,
      isWaiting,
      comesUp,
      exit: ends ? exit : undefined,
      isUp: comesUp,
    };
    this.runs.push(run);
    return run;
  }

  #isBroken({ image, mode }: Settings): boolean {
    return this.missing.has(image) || this.broken.has(image) || this.broken.has(mode);
  }
}
