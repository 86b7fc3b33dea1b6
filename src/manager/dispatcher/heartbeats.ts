import { setPatientTimer } from "../../base/async/patient-timer.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";

/** A node is down after this many periods without a heartbeat. */
export const graceFactor = 3;
/**
 * The same after a change of leader. Agents look for the new leader at least once a second, so two periods are enough.
 * And a host that failed together with the leader is detected as soon as any other.
 */
export const unknownGraceFactor = 2;
const jitterShare = 0.1;
/** A heartbeat is late after this many periods. */
const latePeriods = 1.5;
/** A node whose heartbeats were late twice within this time gets longer for the next ones, by this factor at most. */
const lateMemoryMs = 120_000;
const slownessMax = 4;

interface Pace {
  readonly lastMs: number;
  readonly periodMs: number;
  /** The recent late heartbeats, and how many periods each took. */
  readonly late: readonly { readonly atMs: number; readonly periods: number }[];
}

/** Detects nodes whose heartbeats are missing. */
export class Heartbeats {
  readonly #clock: Clock;
  readonly #onOverdue: (nodeId: string) => void;
  readonly #timers = new Map<string, Timer>();
  readonly #paces = new Map<string, Pace>();

  constructor(deps: { readonly clock: Clock; readonly onOverdue: (nodeId: string) => void }) {
    this.#clock = deps.clock;
    this.#onOverdue = deps.onOverdue;
  }

  /** Records a heartbeat. The next one must arrive within this many periods, which are longer for a slow node. */
  beat(nodeId: string, periodMs: number, periods: number): void {
    this.#timers.get(nodeId)?.cancel();
    const pace = nextPace(this.#paces.get(nodeId), periodMs, this.#clock.monotonic());
    this.#paces.set(nodeId, pace);
    const graceMs = periodMs * periods * slownessOf(pace);
    const timer = setPatientTimer(this.#clock, graceMs, periods, () => {
      this.forget(nodeId);
      this.#onOverdue(nodeId);
    });
    this.#timers.set(nodeId, timer);
  }

  /** The time between two sessions, as during a restart, does not show that a node is slow. */
  newSession(nodeId: string): void {
    this.#paces.delete(nodeId);
  }

  /** Whether the next heartbeat of the node is expected. */
  has(nodeId: string): boolean {
    return this.#timers.has(nodeId);
  }

  forget(nodeId: string): void {
    this.#timers.get(nodeId)?.cancel();
    this.#timers.delete(nodeId);
    this.#paces.delete(nodeId);
  }

  stop(): void {
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }
}

/**
 * When a node should send its next heartbeat. The period varies by up to 10 %, so that nodes do not send at the same
 * time.
 */
export function nextBeatMs(periodMs: number, random: Random): number {
  return periodMs * (1 - jitterShare + 2 * jitterShare * random.float());
}

/** Whether two results of `nextBeatMs` are so close that a node may go on with the one that it uses. */
export function fitsPeriod(usedMs: number, wantedMs: number): boolean {
  return Math.abs(usedMs - wantedMs) <= 2 * jitterShare * Math.max(usedMs, wantedMs);
}

function nextPace(before: Pace | undefined, periodMs: number, nowMs: number): Pace {
  if (before?.periodMs !== periodMs) return { lastMs: nowMs, periodMs, late: [] };
  const periods = (nowMs - before.lastMs) / periodMs;
  const late = before.late.filter(({ atMs }) => nowMs - atMs < lateMemoryMs);
  if (periods >= latePeriods) late.push({ atMs: nowMs, periods });
  return { lastMs: nowMs, periodMs, late };
}

function slownessOf({ late }: Pace): number {
  const [, secondLongest = 1] = late.map(({ periods }) => periods).sort((a, b) => b - a);
  return Math.min(slownessMax, secondLongest);
}
