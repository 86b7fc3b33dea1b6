import type { Clock } from "../base/clock.ts";

/** A deploy that has made no release by then has failed. */
const waitMsMax = 2 * 3_600_000;

/** What a deploy has built. */
export interface FreshBuild {
  readonly id: string;
  readonly tags: readonly string[];
}

/** The images that deploys have just built. Nothing needs them until their release is made, and yet they must stay. */
export class FreshBuilds {
  readonly #clock: Clock;
  readonly #builds = new Map<FreshBuild, { sinceMs: number; lookAtMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(build: FreshBuild): void {
    const nowMs = this.#clock.monotonic();
    this.#builds.set(build, { sinceMs: nowMs, lookAtMs: nowMs });
  }

  has(id: string): boolean {
    return [...this.#builds.keys()].some((build) => build.id === id);
  }

  /** Those of which it is time to ask whether a release has them. The pauses grow with their age. */
  takeDue(): FreshBuild[] {
    const nowMs = this.#clock.monotonic();
    const due: FreshBuild[] = [];
    for (const [build, times] of this.#builds) {
      if (nowMs - times.sinceMs > waitMsMax) this.#builds.delete(build);
      else if (nowMs >= times.lookAtMs) {
        times.lookAtMs = nowMs + (nowMs - times.sinceMs) / 20;
        due.push(build);
      }
    }
    return due;
  }

  end(build: FreshBuild): void {
    this.#builds.delete(build);
  }
}
