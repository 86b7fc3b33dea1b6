import { retry } from "../base/async/retry.ts";
import { isClusterError } from "../base/errors.ts";
import { ApiError } from "../client/routes/api-error.ts";
import { pause } from "./pause.ts";
import type { OperationSession } from "./session.ts";

const retryMs = 200;
/** How long to tolerate a leaderless swarm or an unreachable daemon. */
const outageMsMax = 30_000;

/**
 * Retries `read` through a leader election or daemon restart, since the cluster carries on with the operation being
 * watched.
 */
export async function withRetry<T>(session: OperationSession, read: () => Promise<T>): Promise<T> {
  return await retryFor(session, read, {
    when: (error) =>
      error instanceof ApiError ? error.status === 503 : isClusterError(error, "UNAVAILABLE"),
    timeoutMs: outageMsMax,
    pauseMs: retryMs,
  });
}

/** Like `retry`, but with a timeout on the session's clock. On Ctrl-C, throws the last error. */
export function retryFor<T>(
  session: OperationSession,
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
