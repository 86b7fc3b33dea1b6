// Health counts rounds of probes and not time, so a daemon that was paused has no evidence against anybody.

/** On a path with a low MTU, only small packets are answered. */
export type Verdict = "open" | "low-mtu" | "silent";

export interface Health {
  readonly verdict: Verdict;
  /** What the leader is told. It follows the verdict slowly, because each change is a write to the Raft log. */
  readonly reported: Verdict;
  /** The rounds since the verdict became or ceased to be "open". */
  readonly rounds: number;
  /** All rounds that were answered in full, and the latest of them in a row. */
  readonly answers: number;
  readonly streak: number;
  /** The latest rounds in a row without a full answer, and without any. */
  readonly misses: number;
  readonly silences: number;
}

export const initialHealth: Health = {
  verdict: "open",
  reported: "open",
  rounds: 0,
  answers: 0,
  streak: 0,
  misses: 0,
  silences: 0,
};

/** One regular round and four quick ones. */
export const missesMax = 5;
const streakToReturn = 3;
/** A target that need not answer counts after so many answers. A container has set up its firewall by then. */
const answersToTrust = 10;
/** A path that has never worked may be waiting for its first WireGuard handshake, or for a slow peer. */
const roundsToReport = { broken: 5, neverOpen: 15, open: 10 };
const roundsToEnd = { withOthers: 2, last: 25 };
/** With the rounds that confirm a loss, this finds a shrunken MTU within 30 s. */
const fullSizeIntervalRounds = 26;
/** After so many silent rounds, small probes are enough to notice that the peer is back. */
const fullSizeSilencesMax = 60;

/** Pure: the health after a round with this result. `mustAnswer` says that the targets are known to be able to. */
export function nextHealth(before: Health, result: Verdict, mustAnswer: boolean): Health {
  const isOpen = result === "open";
  const answers = before.answers + Number(isOpen);
  const streak = isOpen ? before.streak + 1 : 0;
  const misses = isOpen ? 0 : before.misses + 1;
  const silences = result === "silent" ? before.silences + 1 : 0;
  let { verdict, reported } = before;
  if (streak >= streakToReturn || (isOpen && answers === 1)) verdict = "open";
  else if (misses >= missesMax && (mustAnswer || answers >= answersToTrust)) {
    verdict = silences >= missesMax ? "silent" : "low-mtu";
  }
  const rounds = (verdict === "open") === (before.verdict === "open") ? before.rounds + 1 : 0;
  const period = roundsToReport[verdict === "open" ? "open" : answers > 0 ? "broken" : "neverOpen"];
  if (rounds > 0 && rounds % period === 0 && (verdict === "open" || !isOpen)) reported = verdict;
  return { verdict, reported, rounds, answers, streak, misses, silences };
}

/** Pure: whether there is no fault, and no loss that hints at one. */
export function isHealthy({ verdict, misses }: Health): boolean {
  return verdict === "open" && misses === 0;
}

/** Pure: whether a path's next round includes full-size probes, so many regular rounds after the last that did. */
export function needsFullSize(health: Health, roundsSince: number): boolean {
  if (roundsSince >= fullSizeIntervalRounds) return true;
  return !isHealthy(health) && health.silences < fullSizeSilencesMax;
}

/** Pure: whether the next round should follow at once, to confirm a loss. */
export function isInDoubt({ verdict, misses }: Health): boolean {
  return verdict === "open" && misses > 0 && misses < missesMax;
}

/**
 * Pure: whether the connections to a task end in this round. Without another task to turn to, clients are better off
 * waiting for a while. After the MTU has shrunk, new connections work and old ones do not.
 */
export function endsConnections(
  health: Health,
  task: { readonly isUsed: boolean; readonly hasOthers: boolean },
): boolean {
  const { verdict, answers, misses, silences } = health;
  const { withOthers, last } = roundsToEnd;
  if (verdict === "open") return false;
  if (verdict === "low-mtu") return answers > 0 && misses - missesMax === withOthers;
  const rounds = silences - missesMax;
  if (rounds === withOthers) return task.hasOthers && answers > 0;
  return rounds === last || (task.isUsed && rounds > 0 && rounds % last === 0);
}
