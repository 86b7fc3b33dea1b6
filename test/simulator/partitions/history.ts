import type { Timeline } from "../world/sim-timeline.ts";

/** A point in time of one history. */
export interface Moment {
  readonly history: History;
  readonly atMs: number;
}

/** What has really happened to a swarm's state. It forks when the disk of the only manager is copied. */
export class History {
  readonly #timeline: Timeline;
  readonly #forkedFrom: Moment | undefined;

  constructor(timeline: Timeline, forkedFrom?: Moment) {
    this.#timeline = timeline;
    this.#forkedFrom = forkedFrom;
  }

  now(): Moment {
    return { history: this, atMs: this.#timeline.nowMs };
  }

  fork(): History {
    return new History(this.#timeline, this.now());
  }

  contains(moment: Moment): boolean {
    if (moment.history === this) return true;
    const fork = this.#forkedFrom;
    return fork !== undefined && moment.atMs <= fork.atMs && fork.history.contains(moment);
  }
}
