import type { RevisionOutcome } from "../../../../src/gen/skep/RevisionOutcome.ts";
import { keyOf, type Part, type Project, type Settings } from "./project.ts";
import type { Action } from "./scenario.ts";
import type { AppRun, World } from "./world.ts";

/** The service at one moment. */
export interface ServiceState {
  readonly settings: Settings;
  readonly replicas: number;
  readonly isPaused: boolean;
  /** Whether a rollback has made the current revision. A retry shows it as an update. */
  readonly isRollback: boolean;
  /** Whether a rollback could not start, and the revision that it was undoing is back. */
  readonly isAbandoned: boolean;
  readonly outcome: RevisionOutcome;
}

/** A step that has ended. `requested` is the spec that its command has sent. */
export interface Step {
  readonly action: Action;
  readonly requested: Settings | undefined;
  readonly before: ServiceState;
  /** How many runs there had been before the step. */
  readonly runCount: number;
  /** Whether all replicas were serving before the step. */
  readonly wasServing: boolean;
}

interface Version {
  readonly settings: Settings;
  /** Whether all replicas were seen working with it. Undefined if that is a matter of timing. */
  hasWorked: boolean | undefined;
  wasLeftFailing: boolean;
}

/** A running task keeps its place when these parts change. */
const changedInPlace: readonly Part[] = ["label", "restart delay"];

/** Remembers the specs that the service has had, and checks each step against them and the containers that ran. */
export class Oracle {
  readonly #project: Project;
  readonly #world: World;
  readonly #versions: Version[];
  #wasScaledLast = false;
  #isRollbackPending = false;
  /** Whether the service has been paused since the last command. */
  #wasPaused = false;
  /** The specs of failed releases that were undone, until somebody asks for them again. */
  readonly #undone = new Set<string>();
  /** The spec with which Swarm would restart tasks: the one that the last command has left. */
  #swarmSpec: Settings;

  #lastCommand = { runCount: 0, expected: [] as Settings[], isRestore: false };

  constructor(project: Project, world: World, first: Settings) {
    [this.#project, this.#world, this.#swarmSpec] = [project, world, first];
    this.#versions = [{ settings: first, hasWorked: true, wasLeftFailing: false }];
  }

  /** Notes what may run from now on without having been asked for: what has the data now, or is about to start. */
  beforeCommand({ settings }: ServiceState, starting: readonly Settings[]): void {
    const { runs } = this.#world;
    const lastOf = (some: AppRun[]) =>
      some.filter((run) => run === some.findLast(({ slot }) => slot === run.slot));
    // With start-first, a version that never came up has not taken over from the one before it.
    const isStartFirst = this.#project.order === "start-first";
    const holders = isStartFirst ? lastOf(runs.filter(({ comesUp }) => comesUp)) : [];
    const lastRuns = [...lastOf(runs), ...holders];
    const present = [...lastRuns, ...runs.filter(({ isUp }) => isUp)].map((run) => run.settings);
    this.#lastCommand = {
      runCount: runs.length,
      expected: [settings, ...present, ...starting],
      isRestore: false,
    };
  }

  /** Checks the spec that a command has left. `written` is the service right after the command's first write. */
  checkCommand(step: Step, written: ServiceState, after: ServiceState): string | undefined {
    const violation =
      step.action.kind === "undo" ? this.#checkUndo(step, written) : checkKept(step, after);
    const wasFailing = !this.#world.canRun(step.before.settings);
    // Only a rollback that follows another one avoids a revision that was left failing.
    const isUpdate = step.requested && keyOf(written.settings) !== keyOf(step.before.settings);
    for (const version of isUpdate ? this.#versions : []) version.wasLeftFailing = false;
    this.#add(written.settings, ["undo", "restore"].includes(step.action.kind) && wasFailing);
    this.#noteRelease(step, written, after);
    this.#add(after.settings, true);
    this.#wasPaused = after.isPaused;
    if (step.before.replicas !== written.replicas) this.#wasScaledLast = true;
    // Swarm never abandons a rollback. Skep keeps a requested one in play, unless the service has data.
    this.#isRollbackPending = step.action.kind === "undo" && !this.#project.hasVolume;
    this.#swarmSpec = this.#isRollbackPending ? written.settings : after.settings;
    this.#lastCommand.expected.push(written.settings);
    // Repeating an unfinished rollback leaves the revision that it undoes in play.
    const repeatsRollback =
      step.before.isRollback && keyOf(written.settings) === keyOf(step.before.settings);
    this.#lastCommand.isRestore = step.action.kind === "restore" && !repeatsRollback;
    return violation;
  }

  /** Checks what runs. This may need time to become true. */
  checkTasks(step: Step, now: ServiceState): string | undefined {
    return (
      this.#checkWhole() ??
      this.#checkData() ??
      this.#checkUntouched(step) ??
      this.#checkHealed(now) ??
      this.#checkUndone(now) ??
      checkStillFailed(step, now) ??
      this.#checkResumed(step, now)
    );
  }

  /** Records whether the present spec works, once the service has come to rest. */
  observe({ settings, replicas, isPaused, isAbandoned }: ServiceState): void {
    this.#wasPaused ||= isPaused;
    this.#add(settings, true);
    if (!this.#isRollbackPending) this.#swarmSpec = settings;
    const current = this.#versions.at(-1);
    // Only a person completes an update that has failed.
    if (!current || current.hasWorked || isPaused) return;
    const count = this.#servingWith(settings, replicas);
    // Nobody can tell a program that waits from one that works.
    const isWaiting = this.#world.runs.some((run) => run.isUp && run.isWaiting);
    if (replicas > 0 && count >= replicas && !isAbandoned) current.hasWorked = true;
    else if (count > 0 || isWaiting) current.hasWorked = undefined;
  }

  #noteRelease({ action }: Step, written: ServiceState, after: ServiceState): void {
    const [key, version] = [keyOf(written.settings), this.#versions.at(-1)];
    if (action.kind !== "undo") this.#undone.delete(key);
    if (!("failsRelease" in action) || key === keyOf(after.settings) || !version) return;
    this.#undone.add(key);
    version.hasWorked = false;
  }

  #checkUndone({ settings }: ServiceState): string | undefined {
    return this.#undone.has(keyOf(settings))
      ? `a revision of a failed release returns unasked: ${keyOf(settings)}`
      : undefined;
  }

  #add(settings: Settings, leavesFailing: boolean): void {
    const last = this.#versions.at(-1);
    if (!last || keyOf(last.settings) === keyOf(settings)) return;
    last.wasLeftFailing = leavesFailing;
    const keepsTasks = keyOf(last.settings, changedInPlace) === keyOf(settings, changedInPlace);
    this.#versions.push({
      settings,
      hasWorked: keepsTasks ? undefined : false,
      wasLeftFailing: false,
    });
    this.#wasScaledLast = false;
  }

  #checkUndo({ before }: Step, written: ServiceState): string | undefined {
    const current = this.#versions.at(-1);
    const earlier = this.#versions.slice(0, -1);
    const target = earlier.findLast((version) => this.#mayBeTarget(version));
    // A scaling is undone only if its revision has worked. After a rollback, the target may be the present spec.
    const mayUndoScaling = this.#wasScaledLast && current?.hasWorked !== false;
    if (!target?.hasWorked || mayUndoScaling || keyOf(target.settings) === keyOf(before.settings))
      return undefined;
    if (keyOf(written.settings) !== keyOf(target.settings))
      return `a rollback misses the last version that worked: ${keyOf(written.settings)} for ${keyOf(target.settings)}`;
    const hasOtherCount = before.replicas > 0 && written.replicas === 0;
    return hasOtherCount && this.#wasScaledLast ? "a rollback stops all replicas" : undefined;
  }

  #mayBeTarget({ hasWorked, wasLeftFailing }: Version): boolean {
    return hasWorked !== false && !wasLeftFailing;
  }

  #checkWhole(): string | undefined {
    const written = new Set(
      this.#versions.map(({ settings }) => keyOf(settings, ["restart delay"])),
    );
    const mixed = this.#world.runs.find(
      ({ settings }) => !written.has(keyOf(settings, ["restart delay"])),
    );
    return mixed && `a task mixes two revisions: ${keyOf(mixed.settings)}`;
  }

  // Any version may convert the data, so a rollback to a chosen revision must not start a third one.
  #checkData(): string | undefined {
    const { runCount, expected, isRestore } = this.#lastCommand;
    if (!this.#project.hasVolume || !isRestore) return undefined;
    const keys = expected.map((settings) => keyOf(settings, changedInPlace));
    const stray = this.#world.runs
      .slice(runCount)
      .find(({ settings }) => !keys.includes(keyOf(settings, changedInPlace)));
    return stray && `a revision that nobody chose starts on the data: ${keyOf(stray.settings)}`;
  }

  // A replica that was down anyway may have been given to the new revision by the update itself.
  #checkUntouched({ action, before, runCount, wasServing }: Step): string | undefined {
    if (
      !this.#project.hasVolume ||
      isCommand(action) ||
      !wasServing ||
      !before.isPaused ||
      before.isRollback
    )
      return undefined;
    const { runs } = this.#world;
    const first = runs
      .slice(runCount)
      .find(({ settings }) => !hasRun(runs.slice(0, runCount), settings));
    return first && `a paused update gets at the data by itself: ${keyOf(first.settings)}`;
  }

  // Swarm restarts every failed task with the service's spec, whatever the state of its update.
  #checkHealed({ settings, replicas, isPaused }: ServiceState): string | undefined {
    const count = this.#world.serving(replicas).length;
    const protectedCount = this.#project.hasVolume && isPaused ? this.#untouchedSlots(replicas) : 0;
    if (this.#world.canRun(this.#swarmSpec) && count < replicas - protectedCount)
      return `a service stays down where Swarm would heal it: ${count} of ${replicas}`;
    const old = this.#versions.findLast((version) => this.#mayBeTarget(version));
    const hasOtherOld = old?.hasWorked && keyOf(old.settings) !== keyOf(settings);
    const mayReturn =
      this.#wasPaused && !this.#project.hasVolume && hasOtherOld && old !== this.#versions.at(-1);
    return mayReturn && this.#world.canRun(old.settings) && replicas > 0 && count === 0
      ? "a paused update stays down although its old revision can run"
      : undefined;
  }

  /** How many replicas have never run the spec with which Swarm would restart them. */
  #untouchedSlots(replicas: number): number {
    const { runs } = this.#world;
    if (!hasRun(runs, this.#swarmSpec)) return replicas;
    const isUntouched = ({ slot }: AppRun) =>
      !hasRun(
        runs.filter((run) => run.slot === slot),
        this.#swarmSpec,
      );
    return this.#world.lastRuns(replicas).filter(isUntouched).length;
  }

  #checkResumed({ action, requested }: Step, { replicas }: ServiceState): string | undefined {
    if (action.kind !== "redeploy" || !requested || !this.#world.canRun(requested))
      return undefined;
    return this.#servingWith(requested, replicas) < replicas
      ? "a deploy of the same files leaves another version serving"
      : undefined;
  }

  #servingWith(settings: Settings, replicas: number): number {
    const key = keyOf(settings, changedInPlace);
    return this.#world
      .serving(replicas)
      .filter((run) => keyOf(run.settings, changedInPlace) === key).length;
  }
}

function checkKept({ action, before }: Step, after: ServiceState): string | undefined {
  const keepsSpec =
    ["restart", "unchanged write", "scale"].includes(action.kind) && !before.isPaused;
  return keepsSpec && keyOf(after.settings) !== keyOf(before.settings)
    ? `a command that changes no revision is rolled back: ${action.kind}`
    : undefined;
}

function checkStillFailed({ action, before }: Step, now: ServiceState): string | undefined {
  const hasFailed = (before.isPaused || before.isAbandoned) && before.outcome === "REVISION_FAILED";
  return hasFailed && !isCommand(action) && now.outcome === "REVISION_COMPLETED"
    ? "a failed revision completes without a person"
    : undefined;
}

function isCommand({ kind }: Action): boolean {
  return !["outage", "recovery", "new password", "old password", "images arrive"].includes(kind);
}

function hasRun(runs: readonly AppRun[], settings: Settings): boolean {
  return runs.some(
    (run) => keyOf(run.settings, changedInPlace) === keyOf(settings, changedInPlace),
  );
}
