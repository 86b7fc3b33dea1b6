/** What has become of a service's requests. */
export interface Outcomes {
  readonly good: number;
  /** Answers of 5xx, and broken connections. */
  readonly errors: number;
  /** The client gave up before an answer. */
  readonly abandoned: number;
}

/** The requests since the service last worked. Times are the leader's seconds. */
export interface Streak {
  /** The failed requests that good ones have not made up for. 0 means that the service works. */
  readonly weight: number;
  /** All good answers that this leader has heard of. */
  readonly answered: number;
  /** When the first request after the last good answer was counted. */
  readonly unansweredAt: number | undefined;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** So a site stays down although its icon is served. */
const failuresPerGood = 9;
/** No more is carried into the next second, so that a few good answers end the longest outage. */
const weightMax = 30;
const weightMin = 3;
/** Clients also leave for reasons of their own. */
const abandonedWeight = 0.3;
/** A service that has given fewer good answers may be one of long polls, which its clients end. */
const answeredMin = 50;
/** But even that answers somebody within this time. */
const pollSecondsMax = 600;
const lastsSeconds = 30;
/** Without a request for so long, nothing is known about a site any more. */
const forgetSeconds = 3_600;

/** Pure: the streak after further requests. */
export function nextStreak(
  before: Streak | undefined,
  { good, errors, abandoned }: Outcomes,
  at: number,
): Streak {
  const goesOn = before !== undefined && before.weight > 0 && at - before.lastAt < forgetSeconds;
  const answered = (before?.answered ?? 0) + good;
  const unansweredAt = good > 0 ? undefined : (before?.unansweredAt ?? at);
  const mayBePolls = answered < answeredMin && at - (unansweredAt ?? at) < pollSecondsMax;
  const failed = errors + (mayBePolls ? 0 : abandonedWeight * abandoned);
  const kept = before?.lastAt === at ? before.weight : Math.min(weightMax, before?.weight ?? 0);
  const weight = (goesOn ? kept : 0) + failed - failuresPerGood * good;
  return {
    weight: Math.max(0, weight),
    answered,
    unansweredAt,
    firstAt: goesOn ? before.firstAt : at,
    lastAt: at,
  };
}

/** Pure: whether the service has an outage. A new leader keeps one that it finds, until it has seen good answers. */
export function isOut(
  wasOut: boolean,
  streak: Streak | undefined,
  nowSecond: number,
  listenedMs: number,
): boolean {
  if (streak === undefined) return wasOut && listenedMs < forgetSeconds * 1_000;
  const { weight, firstAt, lastAt } = streak;
  if (weight === 0 || nowSecond - lastAt >= forgetSeconds) return false;
  return wasOut || (weight >= weightMin && lastAt - firstAt >= lastsSeconds);
}
