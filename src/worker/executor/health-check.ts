import { type Clock, sleep } from "../../base/clock.ts";
import type { HealthConfig } from "../../gen/skep/HealthConfig.ts";
import { healthDefaults } from "../../model/health-time.ts";
import type { HealthcheckConfig } from "../../model/images/image-config.ts";
import { durationMs } from "../../model/time.ts";

/** A health check with all defaults filled in (Docker API, HealthConfig). */
export interface HealthCheck {
  /** The command that is run in the container. */
  readonly args: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly retries: number;
  readonly startPeriodMs: number;
  readonly startIntervalMs: number;
  /** The container may be setting up an empty volume. */
  readonly isFirstSetup?: boolean;
}

/**
 * Pure: takes each field from the service, else from the image, else Docker's default. Returns undefined when there is
 * no check.
 */
export function planHealthCheck(
  requested: HealthConfig | null,
  image: HealthcheckConfig | undefined,
): HealthCheck | undefined {
  const given = mergedHealthcheck(requested, image);
  const [kind, ...rest] = given?.test ?? [];
  if (given === undefined || kind === "NONE" || rest.length === 0) return undefined;
  return {
    args: kind === "CMD-SHELL" ? ["/bin/sh", "-c", rest.join(" ")] : rest,
    intervalMs: given.intervalMs || healthDefaults.intervalMs,
    timeoutMs: given.timeoutMs || healthDefaults.timeoutMs,
    retries: given.retries || healthDefaults.retries,
    startPeriodMs: given.startPeriodMs,
    startIntervalMs: given.startIntervalMs || 5_000,
  };
}

/** Pure: takes each field from the service, else from the image, else 0. Undefined when neither has a command. */
export function mergedHealthcheck(
  requested: HealthConfig | null,
  image: HealthcheckConfig | undefined,
): HealthcheckConfig | undefined {
  const test =
    requested !== null && requested.test.length > 0 ? requested.test : (image?.test ?? []);
  if (test.length === 0) return undefined;
  return {
    test,
    intervalMs: durationMs(requested?.interval ?? null, 0) || image?.intervalMs || 0,
    timeoutMs: durationMs(requested?.timeout ?? null, 0) || image?.timeoutMs || 0,
    retries: requested?.retries || image?.retries || 0,
    startPeriodMs: durationMs(requested?.startPeriod ?? null, 0) || image?.startPeriodMs || 0,
    startIntervalMs: durationMs(requested?.startInterval ?? null, 0) || image?.startIntervalMs || 0,
  };
}

/** Pure: the check with a start period of at least this length. */
export function withStartPeriod(check: HealthCheck, periodMs = 0): HealthCheck {
  if (periodMs <= check.startPeriodMs) return check;
  const startIntervalMs = Math.min(check.startIntervalMs, check.intervalMs);
  return { ...check, startPeriodMs: periodMs, startIntervalMs };
}

export type HealthStatus = "starting" | "healthy" | "unhealthy";

export interface HealthState {
  readonly status: HealthStatus;
  readonly failingStreak: number;
}

export const initialHealth: HealthState = { status: "starting", failingStreak: 0 };

/**
 * Pure: the state after a probe. A container is healthy after one success, and unhealthy after `retries` failures in a
 * row. A probe that began within the start period does not fail a container that has never been healthy.
 */
export function nextHealth(
  state: HealthState,
  probe: { readonly ok: boolean; readonly sinceStartMs: number },
  check: Pick<HealthCheck, "retries" | "startPeriodMs">,
): HealthState {
  if (probe.ok) return { status: "healthy", failingStreak: 0 };
  if (state.status === "starting" && probe.sinceStartMs < check.startPeriodMs) return state;
  const failingStreak = state.failingStreak + 1;
  return {
    status: failingStreak >= check.retries ? "unhealthy" : state.status,
    failingStreak,
  };
}

/** Pure: the delay before the next regular probe. */
export function nextProbeDelayMs(
  state: HealthState,
  sinceStartMs: number,
  check: HealthCheck,
): number {
  return state.status === "starting" && sinceStartMs < check.startPeriodMs
    ? check.startIntervalMs
    : check.intervalMs;
}

/**
 * Pure: the gap between eager probes, by which a deploy may notice late that a container is ready. A probe that takes
 * long gets at most half of the time, because it competes with the starting program.
 */
function eagerGapMs(check: HealthCheck, sinceStartMs: number, probeMs: number): number {
  // PostgreSQL and MySQL set themselves up with a temporary server, which frequent probes would take for the real one.
  const share = check.isFirstSetup ? 1 : 0.1;
  return Math.max(200, Math.round(sinceStartMs * share), probeMs);
}

export interface HealthMonitorOptions {
  readonly check: HealthCheck;
  readonly clock: Clock;
  /** Runs the command in the container and resolves with its exit code. */
  readonly probe: (args: readonly string[], timeoutMs: number) => Promise<number>;
  readonly onChange: (state: HealthState) => void;
  readonly signal: AbortSignal;
  /** When the first extra probe runs, unless a regular one comes before. */
  readonly firstProbeMs: number;
  /** Whether the first extra probes come sooner, because an update waits for the container. */
  readonly isEager?: boolean | undefined;
  /** How long backups have frozen the container so far. That time does not count, nor does a probe that fails in it. */
  readonly pausedMs?: () => number;
}

/**
 * Runs the health check until aborted, and reports each change of the state. Regular probes come when Docker's do. A
 * container that is starting gets extra ones at the start interval, whose failures do not count.
 */
export async function monitorHealth(options: HealthMonitorOptions): Promise<void> {
  const { check, clock, signal, pausedMs = () => 0 } = options;
  const startedAt = clock.monotonic() - pausedMs();
  const elapsedMs = () => clock.monotonic() - pausedMs() - startedAt;
  let state = initialHealth;
  let regularMs = nextProbeDelayMs(state, 0, check);
  let extraMs = options.firstProbeMs;
  while (!signal.aborted) {
    const isExtra = state.status === "starting" && extraMs < regularMs;
    try {
      await sleep(clock, Math.max(0, (isExtra ? extraMs : regularMs) - elapsedMs()), signal);
    } catch {
      return;
    }
    const sinceStartMs = elapsedMs();
    const pausedBeforeMs = pausedMs();
    const ok = await probeOnce(options);
    if (signal.aborted) return;
    if (!ok && pausedMs() !== pausedBeforeMs) continue;
    const endMs = elapsedMs();
    const soonMs = options.isEager
      ? eagerGapMs(check, endMs, endMs - sinceStartMs)
      : Number.POSITIVE_INFINITY;
    extraMs = endMs + Math.min(soonMs, check.startIntervalMs);
    if (isExtra && !ok) continue;
    const next = nextHealth(state, { ok, sinceStartMs }, check);
    if (next.status !== state.status || next.failingStreak !== state.failingStreak) {
      options.onChange(next);
    }
    state = next;
    regularMs = endMs + nextProbeDelayMs(state, endMs, check);
  }
}

async function probeOnce({ check, probe }: HealthMonitorOptions): Promise<boolean> {
  try {
    return (await probe(check.args, check.timeoutMs)) === 0;
  } catch {
    return false; // a probe that cannot be run counts as failed
  }
}
