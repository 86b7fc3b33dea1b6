/** A sign that the new version does not work. It holds the update until it is gone or the patience is over. */
export interface Suspicion {
  /** Continues "task X answered". */
  readonly reason: string;
  /** Whether the version fails at the end of the patience. Otherwise the update goes on then. */
  readonly isProven: boolean;
  /** It counts from the start of the latest new task, or without a proof from that of the first. */
  readonly patienceMs: number;
}

/** Many servers listen before their application is ready, and let requests wait or answer 503 meanwhile. */
export const patienceMs = { errors: 30_000, silence: 60_000, start: 120_000 };
