/** A sign that the new version is broken. It pauses the update until it clears or its grace period ends. */
export interface Suspicion {
  /** The rest of a sentence that begins with "task X answered". */
  readonly reason: string;
  /** Whether the version fails when the grace period ends. Otherwise the update continues. */
  readonly isProven: boolean;
  /** The grace period, from the start of the newest new task if `isProven`, otherwise of the first. */
  readonly graceMs: number;
}

/** Many servers listen before their application is ready, and let requests wait or answer 503 meanwhile. */
export const suspicionGraceMs = { errors: 30_000, silence: 60_000, start: 120_000 };
