import { untilAborted } from "../../base/async/deadline.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { ContainerSpec } from "../container-spec.ts";
import { freezeCgroup, hasStopped, isFreezing, thawCgroup } from "./freeze-cgroup.ts";
import { startThawGuard, thawRecorded } from "./thaw-guard.ts";

/** How long after the time limit the thaw guard, a watchdog process, thaws the containers if the daemon has not. */
const guardDelayMs = 2_000;

/** The parts of a container's spec that the freezer needs. */
export type FreezableContainer = Pick<ContainerSpec, "id" | "mounts">;

export interface FreezeOptions {
  readonly limitMs: number;
  readonly signal: AbortSignal;
  /** Containers that are frozen too, whatever they mount. */
  readonly containerIds?: readonly string[];
}

type Selector = (container: FreezableContainer) => boolean;

export interface VolumeFreezerDeps {
  /** The containers whose programs run. */
  readonly running: () => readonly FreezableContainer[];
  readonly freezerFileOf: (id: string) => string;
  /** A file that names the frozen cgroups. It need not survive a restart of the host. */
  readonly record: string;
  readonly clock: Clock;
}

/** Briefly freezes all containers that can write to a volume, for a consistent backup or while its lease is in doubt. */
export class VolumeFreezer {
  readonly #deps: VolumeFreezerDeps;
  readonly #mutex = new KeyedMutex();
  /** Operations in flight under `betweenPauses`. A freeze waits for them. */
  readonly #pendingChanges = new Map<Promise<unknown>, FreezableContainer>();
  readonly #pausedMs = new Map<string, number>();
  #activePause: { readonly covers: Selector; readonly ended: Promise<void> } | undefined;
  #frozen: { readonly ids: readonly string[]; readonly sinceMs: number } | undefined;

  constructor(deps: VolumeFreezerDeps) {
    this.#deps = deps;
  }

  /** Must be called when the daemon starts, before anything asks which containers are paused. */
  async thawLeftovers(): Promise<void> {
    await thawRecorded(this.#deps.record);
  }

  /**
   * Runs `work` while no container can write the volumes, and resolves with the length of the pause. Containers that the
   * user has paused stay so. After `limitMs` all are thawed, `work` is aborted, and DEADLINE_EXCEEDED is thrown.
   */
  async whileFrozen(
    volumes: readonly string[],
    { limitMs, signal, containerIds = [] }: FreezeOptions,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<number> {
    const covers: Selector = (it) => canWriteTo(it, volumes) || containerIds.includes(it.id);
    // One lock for all volumes, so there is at most one freeze at a time.
    return await this.#mutex.run("", async () => {
      let end = () => {};
      this.#activePause = { covers, ended: new Promise((resolve) => (end = resolve)) };
      try {
        const inFlight = [...this.#pendingChanges].filter(([, container]) => covers(container));
        await untilAborted(Promise.allSettled(inFlight.map(([change]) => change)), signal);
        return await this.#pause(covers, limitMs, signal, work);
      } finally {
        this.#activePause = undefined;
        end();
      }
    });
  }

  /** Resolves once none of the container's writable volumes is frozen. */
  async thawed(container: FreezableContainer): Promise<void> {
    await this.betweenPauses(container, async () => {});
  }

  /**
   * Runs a state change, such as a start or pause, so that it never overlaps with a freeze of the container's volumes.
   */
  async betweenPauses<T>(container: FreezableContainer, change: () => Promise<T>): Promise<T> {
    while (this.#activePause?.covers(container)) await this.#activePause.ended;
    const result = change();
    this.#pendingChanges.set(result, container);
    try {
      return await result;
    } finally {
      this.#pendingChanges.delete(result);
    }
  }

  /** The total time that `whileFrozen` has kept the container frozen, including any current freeze. */
  pausedMs(id: string): number {
    const frozen = this.#frozen;
    const current = frozen?.ids.includes(id) ? this.#deps.clock.monotonic() - frozen.sinceMs : 0;
    return (this.#pausedMs.get(id) ?? 0) + current;
  }

  async #pause(
    covers: Selector,
    limitMs: number,
    outer: AbortSignal,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<number> {
    const { clock, freezerFileOf, record } = this.#deps;
    // Skip containers that the user has paused, so that they are not thawed afterwards.
    const ids: string[] = [];
    for (const { id } of this.#deps.running().filter(covers)) {
      if (!(await isFreezing(freezerFileOf(id)))) ids.push(id);
    }
    const files = ids.map(freezerFileOf);
    const guard = await startThawGuard(files, record, limitMs + guardDelayMs);
    const timeoutError = new ClusterError(
      "DEADLINE_EXCEEDED",
      `the pause took longer than ${limitMs} ms`,
    );
    const limit = new AbortController();
    const timer = clock.setTimer(limitMs, () => limit.abort(timeoutError));
    const signal = AbortSignal.any([outer, limit.signal]);
    const sinceMs = clock.monotonic();
    this.#frozen = { ids, sinceMs };
    let finished: Promise<void> | undefined;
    try {
      // Freeze sequentially, so that no freeze is still in flight when an error triggers the thaw.
      for (const file of files) await freezeCgroup(file, clock, signal);
      finished = work(signal);
      await untilAborted(finished, signal);
      // The guard may have thawed the containers while this process was suspended.
      if ((await Promise.all(files.map(hasStopped))).includes(false)) throw timeoutError;
      return clock.monotonic() - sinceMs;
    } finally {
      timer.cancel();
      limit.abort(timeoutError);
      const thawed = await Promise.allSettled(files.map(thawCgroup));
      this.#countPause();
      await guard.dismiss(thawed.every(({ status }) => status === "fulfilled"));
      await finished?.catch(() => {});
    }
  }

  /** Adds the freeze that has just ended to the totals, and forgets containers that no longer run. */
  #countPause(): void {
    const totals = this.#deps.running().map(({ id }) => [id, this.pausedMs(id)] as const);
    this.#frozen = undefined;
    this.#pausedMs.clear();
    for (const [id, ms] of totals) if (ms > 0) this.#pausedMs.set(id, ms);
  }
}

function canWriteTo({ mounts }: FreezableContainer, volumes: readonly string[]): boolean {
  return mounts.some((mount) => volumes.includes(mount.volume ?? "") && !mount.readOnly);
}
