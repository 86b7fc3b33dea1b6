/** A task's usage between two measurements, which are usually 5 seconds apart. */
export interface TaskSample {
  /** When the leader received the sample, by its own monotonic clock. */
  readonly atMs: number;
  /** In cores: 0.5 is half of one core. */
  readonly cpus: number;
  /** Excludes inactive page cache, as in `docker stats`. */
  readonly memoryBytes: number;
  /** Accepted TCP connections; undefined for a task in the host's network. */
  readonly connectionsPerSecond: number | undefined;
}

/** The requests of a service's routes on all nodes. */
export interface RequestRate {
  readonly perSecond: number;
  /** False shortly after a leader change, when the real rate may be higher. */
  readonly isComplete: boolean;
}

/** The leader's recent measurements. A new leader begins without any. */
export interface TaskSamples {
  /**
   * The last samples of a running task, six at most, oldest first. They may be old if its node has fallen silent.
   * There are none in a task's first seconds, or if its node runs a version without metrics.
   */
  recentSamples(taskId: string): readonly TaskSample[];
  requestRate(serviceId: string, seconds: number): RequestRate;
}
