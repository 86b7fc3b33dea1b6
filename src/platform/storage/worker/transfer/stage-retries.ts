import { backoffMs } from "../../../../base/async/backoff.ts";
import { retry } from "../../../../base/async/retry.ts";
import type { Clock } from "../../../../base/clock.ts";
import { isClusterError } from "../../../../base/errors.ts";
import type { TransferStage } from "../../../../gen/skep/TransferStage.ts";

/** How long the other node may be unreachable. The final stage allows less, because the service is down during it. */
const retryBudgetMs = { STAGE_COPYING: 45_000, STAGE_FINAL: 12_000 };
/** Exponential backoff. It starts short, because the source may simply not have received its command yet. */
const retries = { initialMs: 50, maxMs: 1_000 };

export interface StageRetryOptions {
  readonly stage: TransferStage;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/** Repeats `work` while it fails with UNAVAILABLE or ABORTED, for as long as the stage allows. */
export async function retryWithinStage<T>(
  { stage, signal, clock }: StageRetryOptions,
  work: () => Promise<T>,
): Promise<T> {
  const limitMs = retryBudgetMs[stage];
  let failingSinceMs: number | undefined;
  let startMs = 0;
  const attempt = () => {
    startMs = clock.monotonic();
    return work();
  };
  const when = (error: unknown): boolean => {
    if (signal.aborted || !isClusterError(error, "UNAVAILABLE", "ABORTED")) return false;
    const nowMs = clock.monotonic();
    // A long attempt must have reached the other node, so its failure starts a new retry period.
    if (failingSinceMs === undefined || nowMs - startMs > limitMs) failingSinceMs = nowMs;
    return nowMs - failingSinceMs <= limitMs;
  };
  return await retry(attempt, { when, signal, clock, delayMs: (n) => backoffMs(retries, n) });
}
