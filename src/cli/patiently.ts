import { retry } from "../base/async/retry.ts";
import { isClusterError } from "../base/errors.ts";
import { ApiError } from "../client/routes/api-error.ts";
import { pause } from "./pause.ts";
import type { Session } from "./session.ts";

const retryMs = 200;
/** How long the swarm may be without a leader, or the daemon away, before the waiting fails. */
const outageMsMax = 30_000;

/** Repeats `read` during an election or a restart of the daemon, because the cluster continues the operation. */
export async function patiently<T>(session: Session, read: () => Promise<T>): Promise<T> {
  return await retryFor(session, read, {
    when: (error) =>
      error instanceof ApiError ? error.status === 503 : isClusterError(error, "UNAVAILABLE"),
    timeoutMs: outageMsMax,
    pauseMs: retryMs,
  });
}

/** `retry` by the session's time. An interruption ends it with the last error. */
export function retryFor<T>(
  session: Session,
  work: () => Promise<T>,
  limits: { timeoutMs: number; pauseMs: number; when?: (error: unknown) => boolean },
): Promise<T> {
  const untilMs = session.now() + limits.timeoutMs;
  return retry(work, {
    when: (error) => limits.when?.(error) !== false && session.now() < untilMs,
    async onRetry(error) {
      if (!(await pause(session.interrupted, limits.pauseMs))) throw error;
    },
  });
}
