/** A service's request counts by outcome. */
export interface Outcomes {
  readonly good: number;
  /** 5xx responses and broken connections. */
  readonly errors: number;
  /** The client gave up before an answer. */
  readonly abandoned: number;
}

/** A run of failed requests, used to detect an outage. Times are seconds on the leader's monotonic clock. */
export interface Streak {
  /** The failure score: raised by failures and lowered by successes. 0 means that the service works. */
  readonly weight: number;
  /** The total number of successes that this leader has seen. */
  readonly answered: number;
  /** When the first request after the last good answer was counted. */
  readonly unansweredAt: number | undefined;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** How many failures one success cancels. Limited so that a site that only serves its favicon still counts as down. */
const failuresPerGood = 9;
/** Caps the score carried into the next second, so that a few successes end even a long outage. */
const weightMax = 30;
const weightMin = 3;
/** Abandoned requests count less, because clients also disconnect for their own reasons. */
const abandonedWeight = 0.3;
/** A service with fewer successes may be a long-polling server, for which abandoned requests are normal. */
const answeredMin = 50;
/** Even a long-polling server answers some request within this time. */
const pollSecondsMax = 600;
const outageSecondsMin = 30;
/** A streak expires after this long without a request. */
const forgetSeconds = 3_600;

/** Updates the streak with new requests. */
export function nextStreak(
  before: Streak | undefined,
  { good, errors, abandoned }: Outcomes,
  at: number,
): Streak {
  const continues = before !== undefined && before.weight > 0 && at - before.lastAt < forgetSeconds;
  const answered = (before?.answered ?? 0) + good;
  const unansweredAt = good > 0 ? undefined : (before?.unansweredAt ?? at);
  const mayBePolls = answered < answeredMin && at - (unansweredAt ?? at) < pollSecondsMax;
  const failed = errors + (mayBePolls ? 0 : abandonedWeight * abandoned);
  const carriedWeight =
    before?.lastAt === at ? before.weight : Math.min(weightMax, before?.weight ?? 0);
  const weight = (continues ? carriedWeight : 0) + failed - failuresPerGood * good;
  return {
    weight: Math.max(0, weight),
    answered,
    unansweredAt,
    firstAt: continues ? before.firstAt : at,
    lastAt: at,
  };
}

/** Whether the service has an outage. A new leader upholds a stored outage until it sees successful responses. */
export function isOutageStreak(
  hadOutage: boolean,
  streak: Streak | undefined,
  nowSecond: number,
  listenedMs: number,
): boolean {
  if (streak === undefined) return hadOutage && listenedMs < forgetSeconds * 1_000;
  const { weight, firstAt, lastAt } = streak;
  if (weight === 0 || nowSecond - lastAt >= forgetSeconds) return false;
  return hadOutage || (weight >= weightMin && lastAt - firstAt >= outageSecondsMin);
}
