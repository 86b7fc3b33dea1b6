import { backoffMs } from "../../base/async/backoff.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { type ClusterError, isClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";

/** How long a transfer waits for a registry that is busy or has gone away, as in Docker. */
export const transferPatienceMs = 50_000;
/** For a question that a user's command waits for, and can do without. */
export const briefPatienceMs = 5000;

/** A registry that names a time with Retry-After gets this many times the patience, which covers a limit per minute. */
const askedFactor = 2.5;
const quickTriesMax = 4;
const firstDelayMs = 200;
const firstBusyDelayMs = 1000;
const delayMsMax = 15_000;

/**
 * The `details.trouble` of an error that may pass with time: the server says that it is "busy", or the "connection"
 * has failed. `details.retryAfterMs` is the time that the server asks for.
 */
export type Trouble = "busy" | "connection";

/** The tries of one request that have failed so far. */
export interface Failures {
  readonly count: number;
  readonly sinceFirstMs: number;
  /** Whether the registry has ever answered this client. If not, its address is more likely wrong than it is away. */
  readonly hasAnswered: boolean;
  readonly patienceMs: number;
}

export interface Retry {
  readonly delayMs: number;
  /** Whether the wait may last long enough that the user should hear of it. */
  readonly isPatient: boolean;
}

/** Pure: when to try again after `error`; undefined to give up. `jitter`, from 0 to 1, keeps nodes apart. */
export function planRetry(
  error: ClusterError,
  failures: Failures,
  jitter: number,
): Retry | undefined {
  if (!["UNAVAILABLE", "RESOURCE_EXHAUSTED", "DATA_LOSS"].includes(error.code)) return undefined;
  const { count, sinceFirstMs, hasAnswered, patienceMs } = failures;
  const { trouble, retryAfterMs } = error.details;
  const initialMs = trouble === "busy" ? firstBusyDelayMs : firstDelayMs;
  const stepMs = backoffMs({ initialMs, maxMs: delayMsMax }, count, jitter);
  if (trouble !== "busy" && !(trouble === "connection" && hasAnswered))
    return count < quickTriesMax ? { delayMs: stepMs, isPatient: false } : undefined;
  const askedMs = Number(retryAfterMs ?? 0);
  const leftMs = patienceMs - sinceFirstMs;
  const isOver = leftMs <= 0 || sinceFirstMs + askedMs > patienceMs * askedFactor;
  return isOver
    ? undefined
    : { delayMs: Math.max(askedMs, Math.min(stepMs, leftMs)), isPatient: true };
}

/** Pure: the milliseconds of a Retry-After header, which has seconds or a date (RFC 9110 §10.2.3). */
export function parseRetryAfter(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d+(\.\d+)?$/.test(header) ? Number(header) * 1000 : Date.parse(header) - nowMs;
  return Number.isFinite(ms) ? Math.max(0, ms) : undefined;
}

export interface PatienceDeps {
  readonly patienceMs: number;
  readonly hasAnswered: () => boolean;
  /** Gets a sentence for the user before each patient wait. */
  readonly onWait: ((status: string) => void) | undefined;
  readonly signal: AbortSignal | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/** Waits between the tries of one request. */
export class Patience {
  readonly #deps: PatienceDeps;
  #count = 0;
  #firstAtMs = 0;

  constructor(deps: PatienceDeps) {
    this.#deps = deps;
  }

  /** Resolves when it is time for the next try. Throws `error` when there is none. */
  async after(error: unknown): Promise<void> {
    if (!isClusterError(error)) throw error;
    const { clock, random, patienceMs, hasAnswered, onWait, signal } = this.#deps;
    this.#count += 1;
    if (this.#count === 1) this.#firstAtMs = clock.monotonic();
    const sinceFirstMs = clock.monotonic() - this.#firstAtMs;
    const failures = { count: this.#count, sinceFirstMs, hasAnswered: hasAnswered(), patienceMs };
    const next = planRetry(error, failures, random.float());
    if (next === undefined) throw error;
    if (next.isPatient)
      onWait?.(`Retrying in ${Math.ceil(next.delayMs / 1000)} s: ${error.message}`);
    await sleep(clock, next.delayMs, signal);
  }

  /** Forgets the failures, because the work has made progress. */
  renew(): void {
    this.#count = 0;
  }
}
